// Package clients admits and serves client channels and local programs.
package clients
