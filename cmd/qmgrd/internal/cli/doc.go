// Package cli has what the commands of qmgrd share: the standard streams, exit codes, MQ flags, and the way to a queue manager.
// Its only state is the Env of one run. Package main and the packages of commands call it.
package cli
