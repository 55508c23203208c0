"""A certificate authority of a test, and what it signs, made by `openssl`."""

import subprocess


class Authority:
    """`ca.pem` is what clients and nodes trust. Each name that it signs has NAME.pem, NAME.key, both in
    NAME.store.pem, and NAME.p12 with the password `sesame`."""

    def __init__(self, folder):
        self.folder = folder
        folder.mkdir(parents=True, exist_ok=True)
        self.run("req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "2", "-subj", "/CN=Test authority",
                 "-keyout", "ca.key", "-out", "ca.pem")

    def run(self, *arguments):
        subprocess.run(["openssl", *arguments], cwd=self.folder, check=True, capture_output=True)

    def path(self, name):
        return str(self.folder / name)

    def sign(self, name, hosts="DNS:localhost,IP:127.0.0.1"):
        (self.folder / f"{name}.ext").write_text(f"subjectAltName={hosts}\n")
        self.run("req", "-newkey", "rsa:2048", "-nodes", "-subj", f"/CN={name}", "-keyout", f"{name}.key",
                 "-out", f"{name}.csr")
        self.run("x509", "-req", "-in", f"{name}.csr", "-CA", "ca.pem", "-CAkey", "ca.key",
                 "-CAcreateserial", "-days", "2", "-extfile", f"{name}.ext", "-out", f"{name}.pem")
        both = (self.folder / f"{name}.key").read_text() + (self.folder / f"{name}.pem").read_text()
        # At once, as whoever renews certificates should do it.
        (self.folder / f"{name}.new").write_text(both)
        (self.folder / f"{name}.new").rename(self.folder / f"{name}.store.pem")
        self.run("pkcs12", "-export", "-in", f"{name}.store.pem", "-certfile", "ca.pem",
                 "-passout", "pass:sesame", "-out", f"{name}.p12")
