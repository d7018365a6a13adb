package qmdir

import (
	"errors"
	"os"
	"path/filepath"

	"github.com/qmgrd/qmgrd/internal/daemon/config"
	"github.com/qmgrd/qmgrd/internal/store/backup"
)

// RestoreRehearsal is Restore of a queue manager that reaches no partner. It never exists without that setting.
func RestoreRehearsal(dataDir string, archive *backup.Reader) error {
	return restore(dataDir, archive, func(dir string) error {
		if err := unpack(dir, archive, nil); err != nil {
			return err
		}
		ini, err := os.OpenFile(filepath.Join(dir, config.FileName), os.O_WRONLY|os.O_APPEND, 0)
		if err != nil {
			return err
		}
		_, err = ini.WriteString("\nProcess:\n   Rehearsal=YES\n")
		if err := errors.Join(err, ini.Sync(), ini.Close()); err != nil {
			return err
		}
		if c, err := config.Read(dir); !c.Rehearsal {
			return errors.Join(errors.New("Rehearsal=YES has no effect in the restored qm.ini"), err)
		}
		return nil
	})
}
