package enroll

import (
	"encoding/json"
	"fmt"
	"path/filepath"

	"pando/config"
	"pando/internal/host"
	"pando/internal/host/durable"
	"pando/internal/host/fsys"
	"pando/internal/security/ca"
)

const stateName = "state.json"

// state is what a member remembers beside its certificates.
type state struct {
	// Begun is set once the member has a log, and before it talks to others. From then on a directory
	// without a log has lost it.
	Begun bool `json:"begun"`
	// Place is what it was told when it joined. It is dropped when the member has caught up.
	Place *wirePlace `json:"place,omitempty"`
	// Endpoint is the client URL for programs on this machine.
	Endpoint string `json:"endpoint,omitempty"`
	// Former are earlier peer URLs, newest first and separated by commas.
	Former string `json:"former,omitempty"`
}

// wirePlace is a peer.Place in the format of state.json and of the answer to a joiner.
type wirePlace struct {
	ClusterID uint64       `json:"clusterID"`
	MemberID  uint64       `json:"memberID"`
	Others    []wireMember `json:"others"`
	Replaces  uint64       `json:"replaces,omitempty"`
}

type wireMember struct {
	ID   uint64   `json:"id"`
	URLs []string `json:"urls"`
}

// DirOf is where the member with that data directory has its certificates.
func DirOf(dataDir string) ca.Dir { return ca.Dir(filepath.Join(dataDir, config.CertificateDir)) }

func stateFile(disk fsys.FS, dir ca.Dir) durable.StateFile {
	return durable.StateFile{Disk: disk, Path: filepath.Join(string(dir), stateName)}
}

// readState returns the zero state if there is none.
func readState(dir ca.Dir) (s state, err error) {
	file := stateFile(host.FS(), dir)
	text, err := file.Read()
	if text == nil || err != nil {
		return s, err
	}
	if err := json.Unmarshal(text, &s); err != nil {
		return state{}, fmt.Errorf("%s is damaged: %w", file.Path, err)
	}
	return s, nil
}

func (s state) encode() []byte {
	text, _ := json.Marshal(s) // numbers and strings
	return append(text, '\n')
}

// save replaces the state, which is durable when save returns nil.
func (id *Identity) save(next state) error {
	if next == id.state {
		return nil
	}
	id.state = next
	return stateFile(id.start.Disk, id.Dir).Write(string(next.encode()))
}
