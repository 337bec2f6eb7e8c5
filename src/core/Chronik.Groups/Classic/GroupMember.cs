namespace Chronik.Groups;

/// <summary>An assignment protocol that a member supports, with the member's metadata for it.</summary>
internal readonly record struct MemberProtocol(string Name, byte[] Metadata)
{
    /// <summary>True when the protocols, their order and their metadata are the same.</summary>
    public static bool AreSame(List<MemberProtocol> some, List<MemberProtocol> others)
    {
        if (some.Count != others.Count) return false;
        for (int i = 0; i < some.Count; i++)
        {
            if (some[i].Name != others[i].Name) return false;
            if (!some[i].Metadata.AsSpan().SequenceEqual(others[i].Metadata)) return false;
        }

        return true;
    }
}

/// <summary>A member of a classic group.</summary>
internal sealed class GroupMember
{
    private const int Overhead = 512;
    private const int ProtocolOverhead = 128;

    public GroupMember(string id, string? instanceId, string clientId, string clientHost)
    {
        Id = id;
        InstanceId = instanceId;
        ClientId = clientId;
        ClientHost = clientHost;
    }

    public string Id { get; }

    /// <summary>The group.instance.id of a static member (KIP-345), or null.</summary>
    public string? InstanceId { get; }

    public string ClientId { get; }

    public string ClientHost { get; }

    public int SessionTimeoutMs { get; set; }

    public int RebalanceTimeoutMs { get; set; }

    /// <summary>In the member's order of preference.</summary>
    public List<MemberProtocol> Protocols { get; set; } = [];

    /// <summary>From the leader, for the current generation.</summary>
    public byte[] Assignment { get; set; } = [];

    /// <summary>True until the first join has finished. The member cannot send heartbeats before, and its join may time out.</summary>
    public bool IsNew { get; set; }

    /// <summary>The JoinGroup that waits for other members. Set it with <see cref="ClassicMembership.SetWaitingJoin"/>.</summary>
    public GroupCall? WaitingJoin { get; set; }

    /// <summary>The SyncGroup that waits for the assignment.</summary>
    public GroupCall? WaitingSync { get; set; }

    /// <summary>Approximate memory.</summary>
    public long Bytes => BytesOf(Id, InstanceId, ClientId, ClientHost, Protocols) + Assignment.Length;

    /// <summary>A member cannot send heartbeats while it waits for a response.</summary>
    public bool IsExcusedFromHeartbeat => !IsNew && (WaitingJoin is not null || WaitingSync is not null);

    /// <summary>The approximate memory of a member without its assignment.</summary>
    public static long BytesOf(string id, string? instanceId, string clientId, string clientHost, List<MemberProtocol> protocols)
    {
        long bytes = Overhead + (sizeof(char) * (id.Length + (instanceId?.Length ?? 0) + clientId.Length + clientHost.Length));
        foreach (MemberProtocol protocol in protocols)
            bytes += ProtocolOverhead + (sizeof(char) * protocol.Name.Length) + protocol.Metadata.Length;
        return bytes;
    }

    public byte[] MetadataOf(string? protocol)
    {
        foreach (MemberProtocol supported in Protocols)
        {
            if (supported.Name == protocol) return supported.Metadata;
        }

        return [];
    }

    /// <summary>True when the member's protocols, their order and their metadata are the same.</summary>
    public bool HasSameProtocols(List<MemberProtocol> protocols) => MemberProtocol.AreSame(Protocols, protocols);
}
