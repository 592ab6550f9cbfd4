package config

import (
	"flag"

	"pando/internal/logging"
)

// Audit says how a member records who changed what.
type Audit struct {
	Size int64  // bytes on disk for `pando history`; 0: it keeps none
	Log  string // a file for lines of JSON, "stdout" or "stderr"; "": none
}

const (
	defaultAuditSize = 64 << 20 // holds most of a million changes
	smallAuditSize   = 4 << 10  // anything less lacks its unit
)

func (f *flags) auditFlags(s *flag.FlagSet) {
	sizeVar(s, &f.cfg.Audit.Size, "audit-size", defaultAuditSize, inBytes,
		"`Bytes` of disk space for audit records, which the command 'pando history' shows. The oldest records "+
			"are deleted first. 0: keep no records.")
	s.StringVar(&f.cfg.Audit.Log, "audit-log", "",
		"Append a line of JSON to this `file` for each change and each refused request. The value may also be "+
			"stdout or stderr.")
}

// auditConfig reads the flags. The files are always bounded, so a negative size cannot mean no limit.
func (f *flags) auditConfig() (Audit, error) {
	if f.cfg.Audit.Size < 0 {
		return Audit{}, refuse("%s must not be negative: give a size such as 256M, or 0 to keep no history", f.from["audit-size"])
	}
	if size := f.cfg.Audit.Size; size > 0 && size < smallAuditSize {
		f.warn("%s is only %d bytes, which hold next to no history: did you mean %dM?", f.from["audit-size"], size, size)
	}
	if f.cfg.Audit.Log == "-" {
		f.cfg.Audit.Log = logging.Stdout
	}
	return f.cfg.Audit, nil
}
