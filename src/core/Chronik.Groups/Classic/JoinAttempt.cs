using Chronik.Protocol.Messages;

namespace Chronik.Groups;

/// <summary>A JoinGroup request, with copies of the data that outlives its frame.</summary>
internal sealed class JoinAttempt
{
    /// <summary>Since this version, a new dynamic member gets its id first, and then joins with it (KIP-394).</summary>
    private const short MemberIdRequiredSince = 4;

    public JoinAttempt(GroupCall call, JoinGroupRequest request, GroupLimits limits)
    {
        Request = request;
        Call = call;

        // Version 0 has no rebalance timeout and uses the session timeout. Some clients of later versions send 0,
        // which no member could meet.
        RebalanceTimeoutMs = call.Version == 0 || request.RebalanceTimeoutMs <= 0
            ? request.SessionTimeoutMs
            : Math.Min(request.RebalanceTimeoutMs, limits.RebalanceTimeoutMaxMs);
        HashSet<string> names = [];
        foreach (JoinGroupRequest.JoinGroupRequestProtocol protocol in request.Protocols)
        {
            // Count a repeated name once, or the protocol would seem to have more supporters.
            if (!names.Add(protocol.Name)) continue;
            Protocols.Add(new MemberProtocol(protocol.Name, protocol.Metadata.ToArray()));
        }
    }

    public JoinGroupRequest Request { get; }

    public GroupCall Call { get; }

    public int RebalanceTimeoutMs { get; }

    public List<MemberProtocol> Protocols { get; } = [];

    /// <summary>True when the member must get an id before it can join.</summary>
    public bool NeedsId =>
        Request.MemberId.Length == 0 && Request.GroupInstanceId is null && Call.Version >= MemberIdRequiredSince;

    /// <summary>Makes the id of a new member.</summary>
    public string MakeId(Guid random) => $"{Request.GroupInstanceId ?? Call.Origin.ClientId}-{random:D}";
}
