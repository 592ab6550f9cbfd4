// Package repair tests --repair with the real program: what it repairs, what it leaves alone, and
// how it founds a cluster. It has to replace a damaged, emptied or quarantined member. In TestAgeing,
// nothing may grow over equal rounds of churn, renewal and repair.
package repair
