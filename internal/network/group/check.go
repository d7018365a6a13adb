package group

import (
	"context"

	"github.com/qmgrd/qmgrd/internal/network/group/sharing/node"
)

// Check describes what is wrong with the group directory of a stopped member.
func Check(ctx context.Context, c node.Config) []string {
	problems := node.Check(ctx, c)
	if err := checkPresent(c); err != nil {
		problems = append(problems, err.Error())
	}
	return problems
}

func checkPresent(c node.Config) error {
	if len(readMembers(c)) == 0 {
		return nil
	}
	return c.CheckPresent()
}
