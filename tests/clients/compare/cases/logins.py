"""SASL, SCRAM users and delegation tokens as a PLAINTEXT listener answers them. Logins themselves: tests/clients/cases/sasl.py."""

from lib.logins import SHA256, upsertion
from step import Step

ALTER = "AlterUserScramCredentials"


def steps():
    yield Step("SaslHandshake", "no SASL", {"Mechanism": "PLAIN"})
    yield Step("SaslAuthenticate", "no SASL", {"AuthBytes": b"x"})
    yield Step("CreateDelegationToken", "anonymous", {"MaxLifetimeMs": -1})
    yield Step("RenewDelegationToken", "anonymous", {"Hmac": b"x"})
    yield Step("ExpireDelegationToken", "anonymous", {"Hmac": b"x"})
    yield Step("DescribeDelegationToken", "anonymous", {"Owners": None})
    user, gone = upsertion("u", SHA256), {"Name": "u", "Mechanism": 1}
    yield Step(ALTER, "nothing", {})
    yield Step(ALTER, "absent, and named again", {"Deletions": [gone], "Upsertions": [user]})
    yield Step(ALTER, "new", {"Upsertions": [user]})
    yield Step("DescribeUserScramCredentials", "all of one", {"Users": None})
    yield Step(ALTER, "removed and set", {"Deletions": [gone], "Upsertions": [user]})
    yield Step(ALTER, "removed", {"Deletions": [gone]})
