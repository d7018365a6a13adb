package messaging

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"time"
)

// maxLine bounds a line of standard input: the largest message there is.
const maxLine = 100 << 20

// readMessages calls send for each message of the input: the argument, a line, or with --file all of it. It calls flush before
// it may have to wait, and at the end. That includes an end with an error, because the messages before it are good.
func readMessages(input io.Reader, f messageFlags, send func(body []byte) error, flush func() error) error {
	if f.message != nil {
		return errors.Join(send([]byte(*f.message)), flush())
	}
	if f.none {
		return nil
	}
	if f.file {
		body, err := io.ReadAll(io.LimitReader(input, maxLine+1))
		if err != nil {
			return err
		}
		if len(body) > maxLine {
			return fmt.Errorf("the input is longer than %d bytes", maxLine)
		}
		return errors.Join(send(body), flush())
	}
	in := bufio.NewReaderSize(flushingReader{input, flush}, 64<<10)
	for n := 0; f.count == 0 || n < f.count; n++ {
		if in.Buffered() == 0 {
			if err := flush(); err != nil {
				return err
			}
		}
		line, err := readLine(in)
		if errors.Is(err, io.EOF) {
			break
		}
		if err == nil {
			err = send(line)
		}
		if err != nil {
			return errors.Join(err, flush())
		}
	}
	return flush()
}

// stalledInput is how long the rest of a line may take before the lines before it are flushed.
const stalledInput = 10 * time.Millisecond

// flushingReader calls flush during a read that has to wait. A program that buffers its output usually pauses within a line.
type flushingReader struct {
	in    io.Reader
	flush func() error
}

func (r flushingReader) Read(p []byte) (int, error) {
	flushed := make(chan error, 1)
	timer := time.AfterFunc(stalledInput, func() { flushed <- r.flush() })
	n, err := r.in.Read(p)
	if timer.Stop() {
		return n, err
	}
	if err := <-flushed; err != nil {
		return 0, err
	}
	return n, err
}

// readLine reads a line without its end; a last line may lack it. io.EOF comes alone.
func readLine(in *bufio.Reader) ([]byte, error) {
	var line []byte
	for {
		part, err := in.ReadSlice('\n')
		line = append(line, part...)
		if len(line) > maxLine {
			return nil, fmt.Errorf("a line is longer than %d bytes", maxLine)
		}
		if errors.Is(err, bufio.ErrBufferFull) {
			continue
		}
		if errors.Is(err, io.EOF) && len(line) > 0 {
			return line, nil
		}
		if err != nil {
			return nil, err
		}
		line = line[:len(line)-1]
		if n := len(line); n > 0 && line[n-1] == '\r' {
			line = line[:n-1]
		}
		return line, nil
	}
}
