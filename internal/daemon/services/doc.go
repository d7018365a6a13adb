// Package services runs the programs of SERVICE objects.
package services
