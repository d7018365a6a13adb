package daemon

import "context"

// endDeletedLogins ends the connections of deleted users whenever the users have been reloaded, until ctx ends.
func (s *security) endDeletedLogins(ctx context.Context) error {
	for {
		reloaded := s.qm.Access().SecurityRefreshed()
		for user, count := range s.qm.Connections().EndLogins(s.qm.Access().LoginDeleted) {
			s.log.Info().Str("user", user).Msgf("%d connection(s) of user %s ended, because the user was deleted", count, user)
		}
		select {
		case <-reloaded:
		case <-ctx.Done():
			return nil
		}
	}
}
