"""What the S3 mock and MinIO have in common: dummy keys, Signature Version 4, a broker's settings, and a client for tests."""

import base64
import hashlib
import hmac
import http.client
import time
import urllib.parse
import xml.etree.ElementTree as ET

ACCESS_KEY, SECRET_KEY, REGION, BUCKET = "dummykey", "dummy/s3cret+key", "us-east-1", "tier"
TIME_FORMAT = "%Y%m%dT%H%M%SZ"


def quote(text, safe=""):
    return urllib.parse.quote(text, safe=safe)


def md5_base64(data):
    return base64.b64encode(hashlib.md5(data).digest()).decode()


def signature(secret, region, method, path, query, headers):
    """`path` and the pairs of `query` are not encoded. `headers` are the signed ones, with names in lower case."""
    names = sorted(headers)
    pairs = "&".join(f"{k}={v}" for k, v in sorted((quote(k), quote(v)) for k, v in query))
    lines = [method, quote(path, "/"), pairs, *(f"{n}:{headers[n].strip()}" for n in names), "", ";".join(names)]
    request = "\n".join([*lines, headers["x-amz-content-sha256"]])
    scope = [headers["x-amz-date"][:8], region, "s3", "aws4_request"]
    signed = "\n".join(["AWS4-HMAC-SHA256", headers["x-amz-date"], "/".join(scope), hashlib.sha256(request.encode()).hexdigest()])
    key = b"AWS4" + secret.encode()
    for step in (*scope, signed):
        key = hmac.digest(key, step.encode(), "sha256")
    return key.hex()


class Server:
    """An S3 server on `host`:`port` with the bucket BUCKET. The keys of these methods include the prefix of the broker's URL."""

    host = "127.0.0.1"
    port, scheme, region = 0, "http", REGION

    @property
    def endpoint(self):
        return f"{self.scheme}://{self.host}:{self.port}"

    def settings(self, prefix=""):
        """The broker's keys that name this store."""
        return {
            "sluice.tier.url": f"s3://{BUCKET}/{prefix}",
            "sluice.tier.s3.endpoint": self.endpoint,
            "sluice.tier.s3.region": self.region,
            "sluice.tier.s3.access.key": ACCESS_KEY,
            "sluice.tier.s3.secret.key": SECRET_KEY,
        }

    def request(self, method, path, query=(), body=b""):
        """Returns the status and the body."""
        now = time.strftime(TIME_FORMAT, time.gmtime())
        headers = {"host": f"{self.host}:{self.port}", "x-amz-date": now, "x-amz-content-sha256": "UNSIGNED-PAYLOAD"}
        if method == "PUT":
            headers["content-md5"] = md5_base64(body)
        headers["authorization"] = (
            f"AWS4-HMAC-SHA256 Credential={ACCESS_KEY}/{now[:8]}/{self.region}/s3/aws4_request, "
            f"SignedHeaders={';'.join(sorted(headers))}, Signature={signature(SECRET_KEY, self.region, method, path, query, headers)}"
        )
        target = quote(path, "/") + ("?" if query else "") + urllib.parse.urlencode(query, quote_via=urllib.parse.quote)
        connection = http.client.HTTPConnection(self.host, self.port, timeout=120)
        try:
            connection.request(method, target, body, headers)
            response = connection.getresponse()
            return response.status, response.read()
        finally:
            connection.close()

    def must(self, method, path, query=(), body=b""):
        status, content = self.request(method, path, query, body)
        if status >= 300:
            raise OSError(f"{method} {path}: {status} {content[:300]!r}")
        return content

    def get(self, key):
        return self.must("GET", f"/{BUCKET}/{key}")

    def put(self, key, data):
        self.must("PUT", f"/{BUCKET}/{key}", body=data)

    def delete(self, key):
        self.must("DELETE", f"/{BUCKET}/{key}")

    def list(self, prefix=""):
        """The size of each object, by key and in their order."""
        sizes, more = {}, []
        while True:
            page = ET.fromstring(self.must("GET", f"/{BUCKET}", [("list-type", "2"), ("prefix", prefix), *more]))
            sizes.update({c.findtext("{*}Key"): int(c.findtext("{*}Size")) for c in page.findall("{*}Contents")})
            if page.findtext("{*}IsTruncated") != "true":
                return sizes
            more = [("continuation-token", page.findtext("{*}NextContinuationToken"))]
