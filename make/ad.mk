.PHONY: e2e-ad $(BIN)/authtest

e2e-ad: $(BIN)/authtest ## check logins, sessions and lockout with Samba as Active Directory (needs root)
	e2e/ad '$(abspath $(BIN))/authtest'

$(BIN)/authtest:
	$(GO) test -c -o $@ ./internal/tests/authtest
