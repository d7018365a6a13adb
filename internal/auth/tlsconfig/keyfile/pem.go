package keyfile

import (
	"encoding/pem"
	"os"
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/textfile"
)

// ReadPEM reads a PEM file, however an editor saved it. A DER file is returned as a PEM block of the given type.
func ReadPEM(name, derType string) ([]byte, error) {
	data, err := os.ReadFile(name)
	if err != nil {
		return nil, err
	}
	if text, isPEM := NormalizePEM(data); isPEM {
		return text, nil
	}
	return pem.EncodeToMemory(&pem.Block{Type: derType, Bytes: data}), nil
}

// joinedBlocks separates files that were concatenated without a final line end.
var joinedBlocks = strings.NewReplacer("----------BEGIN ", "-----\n-----BEGIN ", "----- -----BEGIN ", "-----\n-----BEGIN ")

// NormalizePEM prepares text for encoding/pem, which skips an indented or joined block without an error.
func NormalizePEM(data []byte) (text []byte, isPEM bool) {
	var b strings.Builder
	for line := range strings.Lines(textfile.DecodeLegacy(data)) {
		b.WriteString(joinedBlocks.Replace(strings.Join(strings.FieldsFunc(line, textfile.IsSpace), " ")))
		b.WriteByte('\n')
	}
	return []byte(b.String()), strings.Contains(b.String(), "-----BEGIN ")
}
