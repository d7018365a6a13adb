package attr

import "sync"

// Watched returns a copy of the command that records which parameters are read. Tests use it to find those that a handler
// ignores.
func (c *Command) Watched() *Command {
	watched := *c
	watched.read = new(sync.Map)
	return &watched
}

// MarkRead records that a parameter has been used. Get does so too; code that walks Params must call it.
func (c *Command) MarkRead(key string) {
	if c.read != nil {
		c.read.Store(key, true)
	}
}

// MarkAllRead is MarkRead for every parameter.
func (c *Command) MarkAllRead() {
	for i := range c.Params {
		c.MarkRead(c.Params[i].Key)
	}
}

// Peek returns the value of a parameter, or "", for code that does not act on it. It does not count as a read.
func (c *Command) Peek(key string) string {
	for i := range c.Params {
		if c.Params[i].Key == key {
			return c.Params[i].Val
		}
	}
	return ""
}

// Unread returns the keywords of a Watched command that have not been read.
func (c *Command) Unread() (keys []string) {
	if c.read == nil {
		return nil
	}
	for _, p := range c.Params {
		if _, read := c.read.Load(p.Key); !read {
			keys = append(keys, p.Key)
		}
	}
	return keys
}
