using Akka.Actor;
using Akka.Event;
using Chronik.Groups;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Transactions;

namespace Chronik.Broker.Coordinators;

/// <summary>A request to a coordinator, which always answers it.</summary>
internal interface ICoordinatorRequest : IDeadLetterSuppression
{
    /// <summary>The topic of the responsible coordinators.</summary>
    string Topic { get; }

    /// <summary>The response with an error.</summary>
    object Refusal(KafkaError error);
}

/// <summary>A request that is not answered yet.</summary>
internal sealed class PendingRequest(IActorRef sender, ICoordinatorRequest request)
{
    public ICoordinatorRequest Request { get; } = request;

    public void Answer(object response) => sender.Tell(response, ActorRefs.NoSender);
}

/// <summary>To a group coordinator: a client's request. Answered with the response message.</summary>
/// <param name="Request">The request.</param>
/// <param name="Version">The request's version.</param>
/// <param name="Origin">The client.</param>
/// <param name="ConfirmedAt">For TxnOffsetCommit: see <see cref="CoordinatorTransaction.ConfirmedAt"/>.</param>
internal sealed record GroupRequest(IRequestMessage Request, short Version, RequestOrigin Origin, KafkaOffset? ConfirmedAt = null)
    : ICoordinatorRequest
{
    public string Topic => TopicNames.ConsumerOffsets;

    public object Refusal(KafkaError error) => GroupResponses.Error(Request, Version, error);
}

/// <summary>
/// To a group coordinator: a transaction has ended. Answered with <see cref="MarkerWritten"/> when its offsets are valid.
/// </summary>
internal sealed record WriteMarker(MarkerRequest Marker) : ICoordinatorRequest
{
    public string Topic => TopicNames.ConsumerOffsets;

    public object Refusal(KafkaError error) => new MarkerWritten(error);
}

internal sealed record MarkerWritten(KafkaError Error);

/// <summary>To a transaction coordinator: a client's request. Answered with the response message.</summary>
/// <param name="Request">The request.</param>
/// <param name="Version">The request's version.</param>
/// <param name="Withdrawn">Cancels the request, unless it is already decided.</param>
internal sealed record TransactionRequest(IRequestMessage Request, short Version, CancellationToken Withdrawn = default)
    : ICoordinatorRequest
{
    public string Topic => TopicNames.TransactionState;

    public object Refusal(KafkaError error) => TransactionResponses.Error(Request, error);
}

/// <summary>To a coordinator: the clock was set ahead, so check the timeouts.</summary>
internal sealed class ClockAdvanced
{
    public static readonly ClockAdvanced Instance = new();
}
