// Package config reads qm.ini and the files that override it.
package config
