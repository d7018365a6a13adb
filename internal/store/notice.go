package store

import "strings"

// Notice is something that an operator should know.
type Notice struct {
	Kind NoticeKind
	Text string
}

// NoticeKind says what a notice means for the stored data.
type NoticeKind int

const (
	// WideDamage may have lost or brought back any number of records. It is the zero value, so that an omitted kind errs on the safe side.
	WideDamage NoticeKind = iota
	// RecordDamage concerns only the record that the text names.
	RecordDamage
	// Housekeeping is about disk space and files, and says nothing about the data.
	Housekeeping
)

func (s *logStore) notice(kind NoticeKind, text string) {
	if s.opt.Notice != nil {
		s.opt.Notice(Notice{kind, "store: " + strings.TrimPrefix(text, "store: ")})
	}
}
