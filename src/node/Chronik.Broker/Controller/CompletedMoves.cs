using Akka.Actor;
using Akka.Event;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Broker.Controller;

/// <summary>
/// Records the end of moves: the partitions that this node leads have their new replicas. Replicas repeat their message until that is in
/// the metadata.
/// </summary>
internal sealed class CompletedMoves(CommandRouter router, ILoggingAdapter logger)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    private readonly HashSet<PartitionId> _inFlight = [];

    /// <param name="reached">The replica's message.</param>
    /// <param name="answer">Receives <see cref="MoveRecorded"/>.</param>
    public void Submit(MembersReached reached, IActorRef answer)
    {
        if (!_inFlight.Add(reached.Group)) return;
        CompleteReassignment complete = new(reached.Group.Topic, reached.Group.Partition, reached.Epoch, reached.Voters)
        {
            Move = reached.Move,
        };
        router.SubmitAsync(complete, Timeout).ContinueWith(
            ended => answer.Tell(new MoveRecorded(reached.Group, ended.Exception?.InnerException?.Message), ActorRefs.NoSender),
            TaskScheduler.Default);
    }

    public void OnMoveRecorded(MoveRecorded recorded)
    {
        _inFlight.Remove(recorded.Group);
        if (recorded.Failure is { } failure) logger.Info("the move of {0} could not be completed, retrying: {1}", recorded.Group, failure);
    }
}

/// <summary>To the controller's actor, from itself: the end of a move was recorded, or failed to be.</summary>
internal sealed record MoveRecorded(PartitionId Group, string? Failure);
