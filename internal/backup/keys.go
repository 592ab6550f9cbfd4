package backup

import (
	"errors"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"pando/internal/host/datadir"
	"pando/internal/v3db"
	"pando/store"
	"pando/tree"
)

// Key is a key or a directory of a backup.
type Key struct {
	Name, Value string
	Dir         bool
	// Timed says that it has a TTL or a lease, or lies in a directory with a TTL. For a shared key
	// both APIs count.
	Timed bool
}

// ReadKeys verifies a backup and returns the wanted keys of one API, in no particular order, and the
// directories that were completely shared. It refuses a backup that lacks this API, which would pass
// for one without keys.
func ReadKeys(file string, ofV3 bool, wanted func(key string) bool) (keys []Key, shares []string, err error) {
	err = withPlainFile(file, func(plain string) error {
		keys, shares, err = readKeys(plain, ofV3, wanted)
		return err
	})
	return keys, shares, err
}

func readKeys(file string, ofV3 bool, wanted func(key string) bool) (keys []Key, shares []string, err error) {
	s := store.New(store.Options{HistorySize: 1})
	found, err := new(Restore).read(file, s)
	if err != nil {
		return nil, nil, err
	}
	if found.lacksV2 && !ofV3 {
		return nil, nil, errors.New("it is a snapshot of the v3 API, and has no v2 keys: use --v3")
	}
	if found.database == nil && ofV3 {
		return nil, nil, errors.New("it has no keys of the v3 API")
	}
	v := s.View()
	shared := func(key string) bool {
		return slices.ContainsFunc(v.Shares, func(dir string) bool { return strings.HasPrefix(key, dir+"/") })
	}
	timed := map[string]bool{} // shared keys
	if ofV3 || len(v.Shares) > 0 && found.database != nil {
		err = visitDatabase(file, found, func(key, value string, leased bool) {
			if ofV3 && wanted(key) {
				keys = append(keys, Key{Name: key, Value: value, Timed: leased})
			} else if leased && shared(key) {
				timed[key] = true
			}
		})
	}
	walkKeys(store.Keys(v.Root(), ""), "/", false, func(k Key) {
		if !ofV3 && wanted(k.Name) {
			keys = append(keys, k)
		} else if k.Timed && shared(k.Name) {
			timed[k.Name] = true
		}
	})
	for i, k := range keys {
		keys[i].Timed = k.Timed || timed[k.Name]
	}
	return keys, v.CompleteShares(), err
}

func visitDatabase(file string, found source, visit func(key, value string, leased bool)) error {
	return WithScratch(filepath.Dir(file), func(dir string) error {
		database := filepath.Join(dir, datadir.Database)
		if err := found.database(database); err != nil {
			return err
		}
		return v3db.VisitKeys(database, visit)
	})
}

func walkKeys(n *tree.Node, key string, timed bool, visit func(Key)) {
	timed = timed || n.Expiration() != 0
	visit(Key{Name: key, Value: n.Value(), Dir: n.Dir(), Timed: timed})
	for child := range n.Children() {
		walkKeys(child, path.Join(key, child.Name()), timed, visit)
	}
}
