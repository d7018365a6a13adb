.PHONY: e2e-ad

e2e-ad: ## check logins, sessions and lockout with Samba as Active Directory (needs root)
	GO=$(GO) e2e/ad
