package clientcmd_test

import (
	"slices"

	"pando/internal/cli/clientcmd"
)

// clientRows returns the commands that work on a cluster through its endpoints.
func clientRows() []clientcmd.Row {
	return slices.DeleteFunc(clientcmd.Rows(), func(row clientcmd.Row) bool { return row.Local })
}
