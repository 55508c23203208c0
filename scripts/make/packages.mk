# The manual and the packages.

## docs: the references and articles of the client and of streams, by DocC, at .build/docs*
docs: libraries
	$(RELEASE_BUILD) --target MartletStreams
	scripts/docs

## site: the manual as a searchable site, at .build/site; fails on a broken link
site:
	@scripts/install-packages python3 python3-venv
	scripts/site

## screenshots: the console's pictures in docs/images
screenshots: build clients
	$(VENV)/bin/python scripts/screenshots

## package: a tarball, a Debian package, container images and a Helm chart in .build/package (docs/getting-started/install.md)
package: build
	scripts/install-packages ca-certificates
	scripts/package

## package-test: run them on bare Debian 12 and 13, in Podman and on Kubernetes' API server, as root; PREVIOUS=older.deb
package-test: .build/kubernetes .build/package-venv
	scripts/install-packages curl debootstrap iproute2 kcat openssl systemd
	scripts/unpack-packages .build/podman --omit 'login|passwd' podman runc netavark aardvark-dns iptables
	.build/package-venv/bin/python -m pytest -p no:cacheprovider tests-packages

.build/package-venv: tests-packages/requirements.txt
	scripts/install-packages python3 python3-venv
	python3 -m venv --clear $@
	$@/bin/pip install --quiet --disable-pip-version-check -r $< || { rm -r $@; exit 1; }

.PHONY: docs site screenshots package package-test
