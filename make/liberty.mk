.PHONY: e2e-liberty

e2e-liberty: build ## run message-driven beans and XA recovery in Open Liberty, with PostgreSQL
	E2E_BIN='$(abspath $(BIN))' e2e/liberty
