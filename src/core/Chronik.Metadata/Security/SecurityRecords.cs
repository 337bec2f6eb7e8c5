using Chronik.Model;

namespace Chronik.Metadata;

/// <summary>A change of <see cref="SecurityImage"/>.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public abstract record SecurityRecord : MetadataRecord;

/// <summary>An ACL was added.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record AclAdded(AclRule Rule) : SecurityRecord;

/// <summary>An ACL was deleted.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record AclRemoved(AclRule Rule) : SecurityRecord;

/// <summary>A user has a new credential; null: the user's credential was deleted.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ScramChanged(ScramUser User, ScramCredential? Credential) : SecurityRecord;

/// <summary>A quota has a new limit; null: the limit was removed.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record QuotaChanged(QuotaEntity Entity, string Key, double? Value) : SecurityRecord;

/// <summary>A delegation token was created or has other times; null: it was deleted.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record TokenChanged(string Id, DelegationToken? Token) : SecurityRecord;
