/// A request attribute that a condition or a policy variable refers to. Parsed when the policy is compiled, so that
/// decisions need no string lookups.
package enum ConditionKey: Hashable, Sendable {
    case known(KnownKey)
    /// A tag of the caller: `aws:PrincipalTag/...`. Tag names are case-insensitive, and stored here in lower case.
    case principalTag(String)
    /// A tag passed in the request: `aws:RequestTag/...`.
    case requestTag(String)
    /// A tag of the resource: `aws:ResourceTag/...`, `secretsmanager:ResourceTag/...`.
    case resourceTag(String)
    /// Any other key, in lower case.
    case other(String)

    /// - Parameter text: The key as written in a policy, such as `aws:SourceIp`.
    package init(_ text: String) {
        let name = text.lowercased()
        if let known = KnownKey(rawValue: name) {
            self = .known(known)
            return
        }
        let parts = name.split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false)
        guard parts.count == 2 else {
            self = .other(name)
            return
        }
        self =
            switch parts[0] {
            case "aws:principaltag": .principalTag(String(parts[1]))
            case "aws:requesttag": .requestTag(String(parts[1]))
            case "aws:resourcetag", "iam:resourcetag", "secretsmanager:resourcetag": .resourceTag(String(parts[1]))
            default: .other(name)
            }
    }
}

/// The condition keys of iam.md sections 5 to 7, in lower case for comparison.
package enum KnownKey: String, Sendable {
    // The request.
    case currentTime = "aws:currenttime"
    case epochTime = "aws:epochtime"
    case sourceIP = "aws:sourceip"
    case secureTransport = "aws:securetransport"
    case userAgent = "aws:useragent"
    case referer = "aws:referer"
    case requestedRegion = "aws:requestedregion"
    case tagKeys = "aws:tagkeys"
    case sourceVPC = "aws:sourcevpc"
    case sourceVPCEndpoint = "aws:sourcevpce"
    case vpcSourceIP = "aws:vpcsourceip"
    // The caller.
    case principalARN = "aws:principalarn"
    case principalAccount = "aws:principalaccount"
    case principalType = "aws:principaltype"
    case principalOrganization = "aws:principalorgid"
    case principalOrganizationPaths = "aws:principalorgpaths"
    case userID = "aws:userid"
    case userName = "aws:username"
    case tokenIssueTime = "aws:tokenissuetime"
    case multiFactorAuthPresent = "aws:multifactorauthpresent"
    case multiFactorAuthAge = "aws:multifactorauthage"
    case sourceIdentity = "aws:sourceidentity"
    case federatedProvider = "aws:federatedprovider"
    // A service that calls on a principal's behalf.
    case principalIsAWSService = "aws:principalisawsservice"
    case principalServiceName = "aws:principalservicename"
    case principalServiceNames = "aws:principalservicenameslist"
    case viaAWSService = "aws:viaawsservice"
    case calledVia = "aws:calledvia"
    case calledViaFirst = "aws:calledviafirst"
    case calledViaLast = "aws:calledvialast"
    case sourceARN = "aws:sourcearn"
    case sourceAccount = "aws:sourceaccount"
    // The resource.
    case resourceAccount = "aws:resourceaccount"
    case resourceOrganization = "aws:resourceorgid"
    // Secrets Manager.
    case secretID = "secretsmanager:secretid"
    case secretName = "secretsmanager:name"
    case secretDescription = "secretsmanager:description"
    case secretType = "secretsmanager:type"
    case secretResourceType = "secretsmanager:resource/type"
    case secretPrimaryRegion = "secretsmanager:secretprimaryregion"
    case allowedRotationFunction = "secretsmanager:resource/allowrotationlambdaarn"
    case kmsKeyARN = "secretsmanager:kmskeyarn"
    case kmsKeyID = "secretsmanager:kmskeyid"
    case versionID = "secretsmanager:versionid"
    case versionStage = "secretsmanager:versionstage"
    case recoveryWindowInDays = "secretsmanager:recoverywindowindays"
    case forceDeleteWithoutRecovery = "secretsmanager:forcedeletewithoutrecovery"
    case rotationFunction = "secretsmanager:rotationlambdaarn"
    case modifyRotationRules = "secretsmanager:modifyrotationrules"
    case rotateImmediately = "secretsmanager:rotateimmediately"
    case externalSecretRotationRole = "secretsmanager:externalsecretrotationrolearn"
    case addReplicaRegions = "secretsmanager:addreplicaregions"
    case forceOverwriteReplicaSecret = "secretsmanager:forceoverwritereplicasecret"
    case blockPublicPolicy = "secretsmanager:blockpublicpolicy"
    // STS.
    case externalID = "sts:externalid"
    case roleSessionName = "sts:rolesessionname"
    case requestedSourceIdentity = "sts:sourceidentity"
    case transitiveTagKeys = "sts:transitivetagkeys"
    case roleAuthorizedByProvider = "sts:roleauthorizedbyidp"

    /// Conclave-specific: the cluster itself signed the person in. No token claim can supply this key.
    case signIn = "conclave:signin"
    /// Conclave-specific: a grant of the role's account concerns the person who signs in. Only trust policies see it.
    case hasGrant = "conclave:hasgrant"
    /// Conclave-specific: the call takes a parameter off a KMS key, or drops a tag, that limits who may read it.
    case removesProtection = "conclave:removesprotection"
}
