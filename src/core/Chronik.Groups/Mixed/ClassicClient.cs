namespace Chronik.Groups;

/// <summary>What a consumer group knows of a member that uses the classic protocol.</summary>
/// <param name="SessionTimeoutMs">Such members choose their own.</param>
/// <param name="Protocols">In the member's order of preference, each with the member's subscription; at least one.</param>
internal sealed record ClassicClient(int SessionTimeoutMs, List<MemberProtocol> Protocols)
{
    /// <summary>The names of the protocols, in order.</summary>
    public string Names => string.Join(',', Protocols.Select(protocol => protocol.Name));

    /// <summary>Approximate memory.</summary>
    public long Bytes => GroupMember.BytesOf(id: "", instanceId: null, clientId: "", clientHost: "", Protocols);

    public bool Equals(ClassicClient? other) =>
        other is not null && SessionTimeoutMs == other.SessionTimeoutMs && MemberProtocol.AreSame(Protocols, other.Protocols);

    public override int GetHashCode() => HashCode.Combine(SessionTimeoutMs, Protocols.Count);
}
