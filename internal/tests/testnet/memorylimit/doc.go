// Package memorylimit tests queue managers that reach their memory limit.
package memorylimit
