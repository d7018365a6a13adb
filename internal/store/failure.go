package store

import "fmt"

// fail makes the store refuse all further calls, because the contents of the disk are unknown. Only the first cause is kept.
func (s *logStore) fail(cause error) error {
	err := fmt.Errorf("%w: %w", ErrFailed, cause)
	s.once.Do(func() {
		s.cause.Store(&err)
		close(s.failed)
	})
	return *s.cause.Load()
}

// failure returns the cause that fail recorded, or nil. A caller that gets one also finds Failed closed.
func (s *logStore) failure() *error {
	cause := s.cause.Load()
	if cause != nil {
		<-s.failed // fail closes it next
	}
	return cause
}

// Failed implements Store.
func (s *logStore) Failed() <-chan struct{} { return s.failed }

// refuse returns an error if the store has failed or is closed.
func (s *logStore) refuse() error {
	if p := s.failure(); p != nil {
		return *p
	}
	if s.closed.Load() {
		return ErrClosed
	}
	return nil
}
