package password

import (
	"bytes"
	"fmt"
	"io"
	"os"

	"github.com/qmgrd/qmgrd/internal/base/textfile"
)

// mayHoldPassword accepts a private file, and mode 0440: Kubernetes gives a secret to root, and lets the pod read it by its group.
func mayHoldPassword(mode os.FileMode) bool { return mode&0o077 == 0 || mode&^0o440 == 0 }

// ReadFile reads the first line of a file that is private, or is a mounted secret. The name - means stdin.
func ReadFile(name string, stdin io.Reader) (string, error) {
	in := stdin
	if name != "-" {
		file, err := os.Open(name)
		if err != nil {
			return "", err
		}
		defer file.Close()
		if st, err := file.Stat(); err == nil && st.Mode().IsRegular() && !mayHoldPassword(st.Mode().Perm()) {
			return "", fmt.Errorf("--password-file %s: other users can read it; run chmod 600 %s, or mount the secret with mode 0440", name, name)
		}
		in = textfile.NewReader(file)
	}
	const most = 1024
	var line []byte
	for one := make([]byte, 1); len(line) <= most; { // not a byte of what stands behind it
		n, err := in.Read(one)
		if n == 0 && err == nil {
			continue
		}
		if n == 0 && err != io.EOF {
			return "", err
		}
		if n == 0 || one[0] == '\n' {
			if bytes.IndexByte(line, 0) >= 0 {
				return "", fmt.Errorf("--password-file %s: UTF-16 is read from files only; use UTF-8", name)
			}
			return textfile.FirstLine(line)
		}
		line = append(line, one[0])
	}
	return "", fmt.Errorf("--password-file %s: the first line is longer than %d bytes", name, most)
}
