"""Serves the folder www with TLS and a login. At /token it gives tokens for docker-registry."""
import base64, functools, http.server, json, ssl, subprocess, time


def encoded(data):
    return base64.urlsafe_b64encode(data).rstrip(b"=")


def token():
    certificate = base64.b64encode(ssl.PEM_cert_to_DER_cert(open("ca.crt").read())).decode()
    access = [{"type": "repository", "name": "charts/web", "actions": ["pull"]}]
    claims = {"iss": "test", "aud": "test", "exp": int(time.time()) + 600, "access": access}
    text = b".".join(encoded(json.dumps(part).encode()) for part in ({"alg": "RS256", "x5c": [certificate]}, claims))
    return text + b"." + encoded(subprocess.check_output(["openssl", "dgst", "-sha256", "-sign", "key"], input=text))


class Handler(http.server.SimpleHTTPRequestHandler):
    def do_GET(self):
        if self.headers["Authorization"] != "Basic " + base64.b64encode(b"puller:only-for-tests").decode():
            self.send_error(401)
        elif self.path.startswith("/token"):
            self.send_response(200)
            self.end_headers()
            self.wfile.write(b'{"token": "%s"}' % token())
        else:
            super().do_GET()


server = http.server.ThreadingHTTPServer(("10.0.0.1", 8443), functools.partial(Handler, directory="www"))
context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
context.load_cert_chain("ca.crt", "key")
server.socket = context.wrap_socket(server.socket, server_side=True)
server.serve_forever()
