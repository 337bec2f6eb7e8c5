using Chronik.Model;

namespace Chronik.Metadata;

/// <summary>A command that changes <see cref="SecurityImage"/>.</summary>
internal abstract record SecurityCommand : MetadataCommand;

/// <summary>Adds ACLs. Answered by one <see cref="ItemResult"/> each; an existing ACL succeeds and changes nothing.</summary>
internal sealed record CreateAcls(IReadOnlyList<AclRule> Rules) : SecurityCommand;

/// <summary>Deletes the ACLs that filters select. Answered by one <see cref="AclsDeleted"/> for each filter.</summary>
internal sealed record DeleteAcls(IReadOnlyList<AclFilter> Filters) : SecurityCommand;

/// <summary>The ACLs that one filter of <see cref="DeleteAcls"/> deleted.</summary>
internal sealed record AclsDeleted(KafkaError Error, string? Message, IReadOnlyList<AclRule> Rules) : ItemResult(Error, Message);

/// <summary>
/// Sets or deletes credentials of users. Answered by one <see cref="UserResult"/> for each user, in the order in which they are named. A
/// user that is named twice is refused, as in Kafka.
/// </summary>
internal sealed record AlterCredentials(IReadOnlyList<CredentialChange> Changes) : SecurityCommand;

/// <summary>A new credential; null deletes the user's.</summary>
internal sealed record CredentialChange(ScramUser User, ScramCredential? Credential);

/// <summary>The result for one user.</summary>
internal sealed record UserResult(KafkaError Error, string? Message, string User) : ItemResult(Error, Message);

/// <summary>Changes quotas. Answered by one <see cref="ItemResult"/> for each entry; an entry changes wholly or not at all.</summary>
internal sealed record AlterQuotas(IReadOnlyList<QuotaAlteration> Entries, bool ValidateOnly = false) : SecurityCommand;

/// <summary>Changes of the limits of one entity, as the client sent them.</summary>
/// <param name="Entity">The parts of the entity.</param>
/// <param name="Changes">The limits by key; null removes one.</param>
internal sealed record QuotaAlteration(IReadOnlyList<QuotaEntityPart> Entity, IReadOnlyList<QuotaChange> Changes);

/// <summary>One part of an entity.</summary>
/// <param name="Type"><c>user</c>, <c>client-id</c> or <c>ip</c>.</param>
/// <param name="Name">The name; null for the default.</param>
internal sealed record QuotaEntityPart(string Type, string? Name);

/// <summary>A new limit; null removes it.</summary>
internal sealed record QuotaChange(string Key, double? Value);

/// <summary>Creates or replaces a delegation token. Answered by one <see cref="ItemResult"/>.</summary>
/// <param name="Id">Its id, never used before.</param>
/// <param name="Token">The token.</param>
internal sealed record CreateToken(string Id, DelegationToken Token) : SecurityCommand;

/// <summary>
/// Renews or expires a token. Answered by one <see cref="TokenResult"/>: DELEGATION_TOKEN_NOT_FOUND, DELEGATION_TOKEN_EXPIRED,
/// or DELEGATION_TOKEN_OWNER_MISMATCH when the principal is neither owner nor renewer.
/// </summary>
/// <param name="Id">The token.</param>
/// <param name="Principal">The principal that asks.</param>
/// <param name="NowMs">The time of the request.</param>
/// <param name="ForMs">How long it is to live from now on, at most until its last moment; negative: it is deleted, even if expired.</param>
internal sealed record ExtendToken(string Id, string Principal, long NowMs, long ForMs) : SecurityCommand;

/// <summary>Deletes the tokens that have expired. Answered by one <see cref="ItemResult"/>.</summary>
internal sealed record RemoveExpiredTokens(long NowMs) : SecurityCommand;

/// <summary>When a token now expires.</summary>
internal sealed record TokenResult(KafkaError Error, string? Message, long ExpiresMs) : ItemResult(Error, Message);
