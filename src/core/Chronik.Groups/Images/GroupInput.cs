using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Groups;

/// <summary>An event that may change a group: a client's request, the result of asynchronous work, or a timer.</summary>
/// <param name="Call">Null for a timer.</param>
/// <param name="Request">Null for a timer. Stays valid until it is answered.</param>
/// <param name="TimerKey">Meaningless for a request.</param>
/// <param name="Result">A topic search that has ended, or a change that leaders confirmed; null for a request and for a timer.</param>
internal readonly record struct GroupInput(GroupCall? Call, IRequestMessage? Request, GroupTimerKey TimerKey, object? Result = null)
{
    public GroupInput(GroupCall call, IRequestMessage request)
        : this(call, request, default)
    {
    }

    public GroupInput(GroupTimerKey timer)
        : this(null, null, timer)
    {
    }

    /// <summary>For a consumer group: what <see cref="Request"/> means if it is the JoinGroup of a classic member.</summary>
    public ClassicJoin? Join { get; init; }

    /// <summary>For a consumer group: the member's heartbeat, in either protocol.</summary>
    public ConsumerGroupHeartbeatRequest? Heartbeat => Join?.Heartbeat ?? Request as ConsumerGroupHeartbeatRequest;

    /// <summary>The member whose heartbeat this is; empty for other inputs.</summary>
    public string MemberId => (Heartbeat ?? Request) switch
    {
        ConsumerGroupHeartbeatRequest consumer => consumer.MemberId,
        ShareGroupHeartbeatRequest share => share.MemberId,
        StreamsGroupHeartbeatRequest streams => streams.MemberId,
        HeartbeatRequest classic => classic.MemberId,
        _ => "",
    };
}

/// <summary>The answer to an input; empty for a timer.</summary>
/// <param name="Response">Is sent when everything that it promises is committed.</param>
/// <param name="Refusal">For the log: the limit that refused the request, and its key.</param>
internal readonly record struct GroupAnswer(IResponseMessage? Response, string? Refusal = null);

/// <summary>The outcome of a batch of inputs.</summary>
/// <param name="Image">The group's next image.</param>
/// <param name="Answers">One for each input.</param>
/// <param name="Changed">The sorted ids of the members that may have come, gone or changed. All others are as before.</param>
internal readonly record struct GroupDecision<TImage>(
    TImage Image, IReadOnlyList<GroupAnswer> Answers, IReadOnlyCollection<string> Changed);
