"""What the archive `*-levels-*` holds: the records of golden.py, Kafka 4.4's feature levels, and an ACL for a CIDR range."""

import contextlib
import functools
import struct

from . import golden, spec, wire
from .results import check, same

CONFIG = golden.CONFIG | {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "allow.everyone.if.no.acl.found": "true",
}
KAFKA_4_3 = {"metadata.version": 30, "share.version": 1}
KAFKA_4_4 = {"metadata.version": 33, "share.version": 2}
RANGES = {"near": "127.0.0.0/8", "far": "10.0.0.0/8"}  # from which each of these topics may be used
UNKNOWN_TOPIC, NOT_AUTHORIZED = 3, 29
apis_of = functools.cache(spec.Apis)


def call(broker, name, version, request):
    with contextlib.closing(spec.Caller(apis_of(broker.deps / "jars"), broker.host, broker.port)) as caller:
        return caller.call(name, version, request)


def levels(broker, kind="FinalizedFeatures", field="MaxVersionLevel"):
    versions = call(broker, "ApiVersions", 4, {"ClientSoftwareName": "test", "ClientSoftwareVersion": "1"})
    return {f["Name"]: f[field] for f in versions[kind] if f["Name"] in KAFKA_4_4}


def allow(broker, topic, host):
    """Returns the error code."""
    acl = {"ResourceType": 2, "ResourceName": topic, "ResourcePatternType": 3, "Principal": "User:*", "Host": host}
    return call(broker, "CreateAcls", 3, {"Creations": [{**acl, "Operation": 2, "PermissionType": 3}]})["Results"][0]["ErrorCode"]


def fill(broker):
    golden.fill(broker)
    updates = [{"Feature": name, "MaxVersionLevel": level, "UpgradeType": 1} for name, level in KAFKA_4_4.items()]
    same(0, call(broker, "UpdateFeatures", 2, {"FeatureUpdates": updates})["ErrorCode"], "error of UpdateFeatures")
    for topic, host in RANGES.items():
        same(0, allow(broker, topic, host), "error of CreateAcls")


def enforces_ranges(broker):
    with wire.Connection(broker.host, broker.port) as c:
        errors = {name: error for name, (error, _) in c.metadata(list(RANGES)).topics.items()}
    return errors == {"near": UNKNOWN_TOPIC, "far": NOT_AUTHORIZED}


verify_records = golden.verify_records


def verify(broker):
    """Does without Kafka's jars, which `diskfull` does not install."""
    golden.verify(broker)
    check(enforces_ranges(broker), "the ACLs are not enforced")
    with wire.Connection(broker.host, broker.port) as c:
        versions = c.call(wire.API_VERSIONS, 3, b"\0\2a\2b\0").data
    for name, level in KAFKA_4_4.items():
        check(name.encode() + struct.pack(">hh", level, level) in versions, f"{name} is not finalized at {level}")
