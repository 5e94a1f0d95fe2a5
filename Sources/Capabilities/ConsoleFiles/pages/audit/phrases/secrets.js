// Phrases for the calls of Secrets Manager and Parameter Store. phrases.js explains the notation.

/** @type {import("./phrases.js").Phrases} */
export const secretsmanager = {
  AssociateCrossAccountReplica: "linked {secret} to a secret in another account",
  BatchGetSecretValue: { isShortBatch: "asked for {secrets}{received}", otherwise: "read {secrets}" },
  CancelRotateSecret: "turned off the rotation of {secret}",
  CreateSecret: "created {secret}",
  DeleteResourcePolicy: "removed the policy of {secret}",
  DeleteSecret: { forceDeleteWithoutRecovery: "deleted {secret} permanently", otherwise: "deleted {secret}" },
  DescribeSecret: "viewed the details of {secret}",
  DisassociateCrossAccountReplica: "unlinked {secret} from a secret in another account",
  GetRandomPassword: "generated a password",
  GetResourcePolicy: "viewed the policy of {secret}",
  GetSecretValue: "read {secret}",
  HoldSecrets: { held: "reported a program's hold on {item}", otherwise: "released a program's hold on {item}" },
  ListResourcePolicies: "listed resource policies",
  ListSecretVersionIds: "listed the versions of {secret}",
  ListSecrets: "listed the secrets",
  PutResourcePolicy: "set the policy of {secret}",
  PutSecretValue: { isDraft: "stored a version of {secret}", otherwise: "changed the value of {secret}" },
  RemoveRegionsFromReplication: "removed replicas of {secret}",
  ReplicateSecretToRegions: "replicated {secret}",
  RestoreSecret: "restored {secret}",
  RotateSecret: {
    rotatesLater: "set up the rotation of {secret}",
    forcesEnding: "requested the end of the old login of {secret}, without waiting",
    endPrevious: "requested the end of the old login of {secret}",
    otherwise: "requested a rotation of {secret}",
  },
  StopReplicationToReplica: "promoted the replica of {secret} to a standalone secret",
  TagResource: "tagged {secret}",
  UntagResource: "removed tags from {secret}",
  UpdateSecret: { wroteVersion: "changed the value of {secret}", otherwise: "updated {secret}" },
  UpdateSecretVersionStage: {
    takesBack: "took back a change of {secret}",
    changesCurrent: "made another version of {secret} current",
    removesLabel: "removed a version label from {secret}",
    otherwise: "moved a version label of {secret}",
  },
  ValidateResourcePolicy: "checked a policy for {secret}",
};

/** @type {import("./phrases.js").Phrases} */
export const ssm = {
  AddTagsToResource: "tagged {parameter}",
  DeleteParameter: "deleted {parameter}",
  // The record also names the parameters that did not exist.
  DeleteParameters: "requested the deletion of {parameters}",
  DescribeParameters: "listed the parameters",
  GetParameter: "read {parameter}",
  GetParameterHistory: "read the history of {parameter}",
  GetParameters: { isShortBatch: "asked for {parameters}{received}", otherwise: "read {parameters}" },
  GetParametersByPath: "read the parameters in {folder:path}",
  LabelParameterVersion: "labelled a version of {parameter}",
  ListTagsForResource: "listed the tags of {parameter}",
  PutParameter: "set {parameter}",
  RemoveTagsFromResource: "removed tags from {parameter}",
  UnlabelParameterVersion: "removed a version label from {parameter}",
};
