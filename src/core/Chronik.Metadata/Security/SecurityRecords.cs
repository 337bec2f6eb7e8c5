namespace Chronik.Metadata;

/// <summary>A change of <see cref="SecurityImage"/>.</summary>
internal abstract record SecurityRecord : MetadataRecord;

/// <summary>An ACL was added.</summary>
internal sealed record AclAdded(AclRule Rule) : SecurityRecord;

/// <summary>An ACL was deleted.</summary>
internal sealed record AclRemoved(AclRule Rule) : SecurityRecord;

/// <summary>A user has a new credential; null: the user's credential was deleted.</summary>
internal sealed record ScramChanged(ScramUser User, ScramCredential? Credential) : SecurityRecord;

/// <summary>A quota has a new limit; null: the limit was removed.</summary>
internal sealed record QuotaChanged(QuotaEntity Entity, string Key, double? Value) : SecurityRecord;

/// <summary>A delegation token was created or has other times; null: it was deleted.</summary>
internal sealed record TokenChanged(string Id, DelegationToken? Token) : SecurityRecord;
