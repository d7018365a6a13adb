// Package qmdir has the commands on a queue manager's directory, such as create, delete, status and restore.
package qmdir
