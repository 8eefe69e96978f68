//go:build unix

package secrets

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"syscall"

	"muster/internal/base/shell"
)

// checkAccess refuses a bundle that somebody else can read, or could have put there. A pipe keeps nothing, so its mode
// does not count, and root may have made it.
func checkAccess(path string, info fs.FileInfo) error {
	stat, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return errors.New("the owner cannot be determined")
	}
	otherwise := "; if you cannot, as on a read-only mount, use -secrets - <" + shell.QuoteIfNeeded(path)
	if user := os.Geteuid(); int(stat.Uid) != user && !(isPipe(info) && stat.Uid == 0) {
		return fmt.Errorf("belongs to user %d and gen runs as user %d: run gen as the owner, or chown the file if you trust "+
			"what is in it%s", stat.Uid, user, otherwise)
	}
	if mode := info.Mode().Perm(); mode&0o077 != 0 && !isPipe(info) {
		return fmt.Errorf("mode %04o lets others at the secrets: run chmod 600 %q%s", mode, path, otherwise)
	}
	return nil
}
