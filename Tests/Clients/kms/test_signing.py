"""KMS keys that sign or compute MACs, on one node."""

from __future__ import annotations

import base64
import hashlib
import shlex
import subprocess

import pytest
from botocore import xform_name

from support.audit import AUDITED, records
from support.functions import make_role, policy, zip_archive
from support.keys import make_key, outcome, user
from support.marks import LONG
from support.node import new_name
from support.operator import conclave
from support.refusals import refusal
from support.signing_keys import MAC, MAC_SPECS, SIGN, SIGNING_ALGORITHMS, signing_key
from test_at_rest import assert_nowhere, fresh_marker

pytestmark = pytest.mark.about("kms")

DENIED = "AccessDeniedException"
INVALID = "ValidationException"
UNSUPPORTED = "UnsupportedOperationException"
WRONG_USAGE = "InvalidKeyUsageException"


@pytest.fixture
def kms(node):
    return node.client(service="kms", check_parameters=False)


def openssl_verifies(folder, public_key, algorithm, message, signature):
    for name, content in {"key": public_key, "message": message, "signature": signature}.items():
        (folder / name).write_bytes(content)
    command = shlex.split(
        "openssl pkeyutl -verify -pubin -keyform DER -inkey key -rawin -in message -sigfile signature"
    )
    if algorithm != "ED25519_SHA_512":
        command += ["-digest", f"sha{algorithm[-3:]}"]
    if "PSS" in algorithm:
        command += ["-pkeyopt", "rsa_padding_mode:pss", "-pkeyopt", "rsa_pss_saltlen:digest"]
    return subprocess.run(command, cwd=folder, capture_output=True).returncode == 0


@pytest.mark.parametrize(
    "spec", [pytest.param(it, marks=[LONG] if it in ("RSA_3072", "RSA_4096") else []) for it in SIGNING_ALGORITHMS]
)
def test_openssl_verifies_every_algorithm(kms, tmp_path, spec):
    key = signing_key(kms, spec)
    kind = {"KeySpec": spec, "KeyUsage": "SIGN_VERIFY", "SigningAlgorithms": SIGNING_ALGORITHMS[spec]}
    metadata, exported = kms.describe_key(KeyId=key)["KeyMetadata"], kms.get_public_key(KeyId=key)
    assert metadata.items() >= kind.items() and exported.items() >= kind.items()
    assert not metadata.keys() & {"EncryptionAlgorithms", "CurrentKeyMaterialId"}
    described = subprocess.check_output(
        shlex.split("openssl pkey -pubin -inform DER -text"), input=exported["PublicKey"]
    )
    assert {"ECC_NIST_EDWARDS25519": "ED25519"}.get(spec, f"({spec[-4:].lstrip('P')} bit)").encode() in described
    message = bytes(range(256)) * 16
    for algorithm in SIGNING_ALGORITHMS[spec]:
        forms = [{"Message": message}]
        if algorithm != "ED25519_SHA_512":
            forms += [{"Message": hashlib.new(f"sha{algorithm[-3:]}", message).digest(), "MessageType": "DIGEST"}]
        common = {"KeyId": key, "SigningAlgorithm": algorithm}
        for form in forms:
            signature = kms.sign(**common, **form)["Signature"]
            assert openssl_verifies(tmp_path, exported["PublicKey"], algorithm, message, signature)
            assert not openssl_verifies(tmp_path, exported["PublicKey"], algorithm, b"other", signature)
            assert all(kms.verify(**common, **it, Signature=signature)["SignatureValid"] for it in forms)
        altered = signature[:-1] + bytes([signature[-1] ^ 1])
        for text, wrong in ((b"other", signature), (message, altered), (message, signature + b"\0"), (message, b"0")):
            assert outcome(kms.verify, **common, Message=text, Signature=wrong) == "KMSInvalidSignatureException"


@pytest.mark.parametrize("spec", MAC_SPECS)
def test_mac_verifies_only_with_its_key_and_message(kms, spec):
    key, other = signing_key(kms, spec), signing_key(kms, spec)
    call = {"KeyId": key, "MacAlgorithm": f"HMAC_SHA_{spec[-3:]}", "Message": b"message"}
    assert kms.describe_key(KeyId=key)["KeyMetadata"]["MacAlgorithms"] == [call["MacAlgorithm"]]
    mac = kms.generate_mac(**call)["Mac"]
    assert 8 * len(mac) == int(spec[-3:]) and kms.verify_mac(**call, Mac=mac)["MacValid"]
    for change in ({"KeyId": other}, {"Message": b"other"}, {"Mac": mac[:-1]}, {"Mac": mac + b"\0"}):
        assert outcome(kms.verify_mac, **{**call, "Mac": mac, **change}) == "KMSInvalidMacException"


def test_every_other_spec_and_usage_is_refused_by_name(kms):
    model = kms.meta.service_model
    offered = {(it, "SIGN_VERIFY") for it in SIGNING_ALGORITHMS} | {(it, "GENERATE_VERIFY_MAC") for it in MAC_SPECS}
    offered |= {("SYMMETRIC_DEFAULT", "ENCRYPT_DECRYPT")}
    for spec in model.shape_for("KeySpec").enum:
        for usage in model.shape_for("KeyUsageType").enum:
            if (spec, usage) not in offered:
                with pytest.raises(kms.exceptions.ClientError, match=f"({INVALID}|{UNSUPPORTED}).*KeySpec {spec}"):
                    kms.create_key(KeySpec=spec, KeyUsage=usage)
    with refusal(UNSUPPORTED, "This server does not offer the KeyUsage ENCRYPT_DECRYPT for the KeySpec RSA_2048."):
        kms.create_key(KeySpec="RSA_2048", KeyUsage="ENCRYPT_DECRYPT")
    assert outcome(kms.create_key, KeySpec="ECC_NIST_P256") == INVALID
    old_name = {"CustomerMasterKeySpec": "ECC_NIST_P384", "KeyUsage": "SIGN_VERIFY"}
    assert kms.create_key(**old_name)["KeyMetadata"]["KeySpec"] == "ECC_NIST_P384"
    assert outcome(kms.create_key, **old_name, KeySpec="ECC_NIST_P256") == INVALID


def test_invalid_calls_get_the_errors_of_aws(kms):
    key, edwards, mac = (signing_key(kms, it) for it in ("ECC_NIST_P256", "ECC_NIST_EDWARDS25519", "HMAC_256"))
    sign, plain = {"KeyId": key, **SIGN}, {"KeyId": edwards, **SIGN, "SigningAlgorithm": "ED25519_SHA_512"}
    for call, members, *error in [
        (kms.sign, {**sign, "MessageType": "DIGEST"}, INVALID, "Digest is invalid length for algorithm ECDSA_SHA_256."),
        (kms.sign, {**sign, "MessageType": "EXTERNAL_MU"}, INVALID),
        (kms.sign, {**sign, "Message": b"x" * 4_097}, INVALID),
        (kms.sign, {**sign, "Message": b""}, INVALID),
        (kms.sign, {**sign, "DryRun": True}, "DryRunOperationException"),
        (
            kms.sign,
            {**sign, "SigningAlgorithm": "ECDSA_SHA_384"},
            WRONG_USAGE,
            "Algorithm ECDSA_SHA_384 is incompatible with key spec ECC_NIST_P256.",
        ),
        (kms.sign, {**plain, "Message": b"x" * 64, "MessageType": "DIGEST"}, INVALID),
        (kms.sign, {**plain, "SigningAlgorithm": "ED25519_PH_SHA_512"}, UNSUPPORTED),
        (kms.generate_mac, {"KeyId": mac, **MAC, "MacAlgorithm": "HMAC_SHA_512"}, WRONG_USAGE),
        (kms.generate_mac, {"KeyId": mac, **MAC, "DryRun": True}, "DryRunOperationException"),
    ]:
        with refusal(*error):
            call(**members)


def test_each_operation_works_only_with_keys_of_its_usage_and_state(node, kms):
    keys = {"encrypt": make_key(node), "sign": signing_key(kms), "mac": signing_key(kms, "HMAC_256")}
    blob = kms.encrypt(KeyId=keys["encrypt"], Plaintext=b"x")["CiphertextBlob"]
    calls = {
        "Encrypt": ("encrypt", WRONG_USAGE, {"Plaintext": b"x"}),
        "Decrypt": ("encrypt", "IncorrectKeyException", {"CiphertextBlob": blob}),
        "ReEncrypt": ("encrypt", WRONG_USAGE, {"CiphertextBlob": blob}),
        "GenerateDataKey": ("encrypt", WRONG_USAGE, {"NumberOfBytes": 1}),
        "GenerateDataKeyWithoutPlaintext": ("encrypt", WRONG_USAGE, {"NumberOfBytes": 1}),
        "EnableKeyRotation": ("encrypt", UNSUPPORTED, {}),
        "DisableKeyRotation": ("encrypt", UNSUPPORTED, {}),
        "RotateKeyOnDemand": ("encrypt", UNSUPPORTED, {}),
        "Sign": ("sign", WRONG_USAGE, SIGN),
        "Verify": ("sign", WRONG_USAGE, {**SIGN, "Signature": kms.sign(KeyId=keys["sign"], **SIGN)["Signature"]}),
        "GetPublicKey": ("sign", UNSUPPORTED, {}),
        "GenerateMac": ("mac", WRONG_USAGE, MAC),
        "VerifyMac": ("mac", WRONG_USAGE, {**MAC, "Mac": kms.generate_mac(KeyId=keys["mac"], **MAC)["Mac"]}),
    }

    def attempt(operation, key):
        member = "DestinationKeyId" if operation == "ReEncrypt" else "KeyId"
        return outcome(getattr(kms, xform_name(operation)), **{member: key}, **calls[operation][2])

    for operation, (needed, error, _) in calls.items():
        expected = {usage: "ok" if usage == needed else error for usage in keys}
        assert {usage: attempt(operation, key) for usage, key in keys.items()} == expected, operation
    with refusal(WRONG_USAGE, f"{keys['sign']} key usage is SIGN_VERIFY which is not valid for Encrypt."):
        kms.encrypt(KeyId=keys["sign"], Plaintext=b"x")
    # Terraform asks this of every key.
    assert not kms.get_key_rotation_status(KeyId=keys["sign"])["KeyRotationEnabled"]
    assert [kms.list_key_rotations(KeyId=keys[usage])["Rotations"] for usage in ("sign", "mac")] == [[], []]
    for change, error in (
        (kms.disable_key, "DisabledException"),
        (kms.schedule_key_deletion, "KMSInvalidStateException"),
    ):
        for key in keys.values():
            change(KeyId=key)
        assert {attempt(operation, keys[needed]) for operation, (needed, *_) in calls.items()} == {error}


@pytest.mark.parametrize("spec", ["ECC_NIST_P256", "HMAC_256"])
def test_key_encrypts_no_secret_parameter_or_function(node, kms, sm, name, spec):
    key, alias, ssm = signing_key(kms, spec), new_name("alias/"), node.client(service="ssm")
    kms.create_alias(AliasName=alias, TargetKeyId=make_key(node))
    sm.create_secret(Name=name, SecretString="1", KmsKeyId=alias)
    assert outcome(kms.update_alias, AliasName=alias, TargetKeyId=key) == INVALID
    kms.delete_alias(AliasName=alias)
    kms.create_alias(AliasName=alias, TargetKeyId=key)
    function = {"FunctionName": new_name("f"), "Role": make_role(node), "Runtime": "provided.al2023", "Handler": "run"}
    for call, members in [
        (sm.create_secret, {"Name": new_name(), "KmsKeyId": key}),
        (sm.create_secret, {"Name": new_name(), "KmsKeyId": alias, "SecretString": "2"}),
        (sm.update_secret, {"SecretId": name, "KmsKeyId": key}),
        (sm.put_secret_value, {"SecretId": name, "SecretString": "2"}),
        (ssm.put_parameter, {"Name": f"/{name}", "Value": "2", "Type": "SecureString", "KeyId": key}),
        (
            node.client(service="lambda").create_function,
            {**function, "Code": {"ZipFile": zip_archive({"bootstrap": b""})}, "KMSKeyArn": key},
        ),
    ]:
        with pytest.raises(kms.exceptions.ClientError, match="which is not valid for Encrypt"):
            call(**members)
    assert sm.get_secret_value(SecretId=name)["SecretString"] == "1"


def test_policies_see_the_spec_and_usage_of_a_new_key(node):
    ann = user(node)
    conditions = {"kms:KeySpec": "ECC_NIST_P256", "kms:KeyUsage": "SIGN_VERIFY"}
    statement = {
        "Effect": "Allow",
        "Action": "kms:CreateKey",
        "Resource": "*",
        "Condition": {"StringEquals": conditions},
    }
    node.client(service="iam").put_user_policy(
        UserName=ann.arn.split("/")[-1], PolicyName="create", PolicyDocument=policy(statement)
    )
    assert signing_key(ann.kms)
    assert outcome(ann.kms.create_key) == DENIED
    assert outcome(ann.kms.create_key, KeySpec="RSA_4096", KeyUsage="SIGN_VERIFY") == DENIED


@LONG
def test_explain_repeats_the_conditions_of_a_refused_call(make_node):
    node = make_node(options=AUDITED).start()
    ann, key = user(node, "kms:*"), signing_key(node.client(service="kms"))
    name = ann.arn.split("/")[-1]

    def deny(operator, condition):
        statement = {"Effect": "Deny", "Action": "kms:*", "Resource": "*", "Condition": {operator: condition}}
        node.client(service="iam").put_user_policy(UserName=name, PolicyName="deny", PolicyDocument=policy(statement))

    def explain(*arguments):
        return conclave("access", "explain", *arguments, "--data-dir", node.data).stdout

    for condition, call, members in [
        ({"kms:MessageType": "RAW"}, ann.kms.sign, {"KeyId": key, **SIGN}),
        ({"kms:KeySpec": "HMAC_256"}, ann.kms.create_key, {"KeySpec": "HMAC_256", "KeyUsage": "GENERATE_VERIFY_MAC"}),
    ]:
        deny("StringEquals", condition)
        assert outcome(call, **members) == DENIED
        assert "With the current policies:\nREFUSED" in explain("--last-denied")
    deny("StringNotEquals", {"kms:SigningAlgorithm": "ECDSA_SHA_256"})
    assert "ALLOWED" in explain("--principal", ann.arn, "--action", "kms:Sign", "--resource", key)


def test_grant_allows_only_its_operations_which_must_suit_the_key(node, kms):
    ann, key = user(node), signing_key(kms)
    grant = {"KeyId": key, "GranteePrincipal": ann.arn}
    assert outcome(ann.kms.sign, KeyId=key, **SIGN) == DENIED
    kms.create_grant(**grant, Operations=["Sign", "DescribeKey"])
    assert [outcome(ann.kms.sign, KeyId=key, **SIGN), outcome(ann.kms.get_public_key, KeyId=key)] == ["ok", DENIED]
    for change in (
        {"Operations": ["Decrypt"]},
        {"Operations": ["GenerateMac"]},
        {"Operations": ["Sign"], "KeyId": make_key(node)},
        {"Operations": ["Sign"], "Constraints": {"EncryptionContextSubset": {"a": "b"}}},
    ):
        assert outcome(kms.create_grant, **{**grant, **change}) == INVALID


def test_calls_are_audited_and_no_file_has_a_message_or_private_key(make_node):
    node = make_node(options=AUDITED, log_level="debug").start()
    kms, marker = node.client(service="kms"), fresh_marker(30)
    key, mac = signing_key(kms), signing_key(kms, "HMAC_256")
    signature = kms.sign(KeyId=key, **{**SIGN, "Message": marker}, MessageType="RAW")["Signature"]
    kms.verify(KeyId=key, **{**SIGN, "Message": marker}, Signature=signature)
    tag = kms.generate_mac(KeyId=mac, **{**MAC, "Message": marker})["Mac"]
    kms.verify_mac(KeyId=mac, **{**MAC, "Message": marker}, Mac=tag)
    # These names are also those of secret members.
    context = {"Message": "a", "Mac": "b", "Signature": "c"}
    kms.encrypt(KeyId=make_key(node), Plaintext=b"x", EncryptionContext=context)
    found = {record["eventName"]: record for record in records(node)}
    assert found["Sign"]["requestParameters"] == {
        "keyId": key,
        "messageType": "RAW",
        "signingAlgorithm": "ECDSA_SHA_256",
    }
    assert found["VerifyMac"]["requestParameters"] == {"keyId": mac, "macAlgorithm": "HMAC_SHA_256"}
    assert found["Sign"]["readOnly"] and found["Sign"]["resources"][0]["ARN"] == key
    assert found["Encrypt"]["requestParameters"]["encryptionContext"] == context
    assert node.stop() == 0
    for secret in (marker, base64.b64encode(tag)):
        assert_nowhere(secret, node.directory)
    # The node's own TLS keys are files, so only the log and the state are searched for keys.
    assert assert_nowhere(b"BEGIN PRIVATE KEY", node.data / "state", node.data / "log") > 1
