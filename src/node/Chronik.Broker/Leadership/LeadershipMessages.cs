using Akka.Event;
using Chronik.Broker.Controller;
using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.Broker.Leadership;

/// <summary>
/// To /leaderships of a node that leads partitions: transfer the leadership. From other nodes through /user/chronik/rpc. Answered with
/// <see cref="LeadersTransferred"/> when each transfer has ended, or at the timeout.
/// </summary>
/// <param name="Moves">The partitions, with their new leaders.</param>
/// <param name="Timeout">The time limit.</param>
internal sealed record TransferLeaders(IReadOnlyList<LeaderMove> Moves, TimeSpan Timeout) : IRpcMessage;

/// <summary>Answers <see cref="TransferLeaders"/>, with one result for each transfer.</summary>
internal sealed record LeadersTransferred(IReadOnlyList<ItemResult> Results) : IRpcMessage;

/// <summary>
/// To /user/chronik/rpc of every other node: the sender is about to stop, so give it no leaderships. Repeated until the node stops;
/// forgotten when the node is lost.
/// </summary>
/// <param name="Node">The sender.</param>
internal sealed record NodeStopping(NodeId Node) : IRpcMessage, IDeadLetterSuppression;

/// <summary>
/// To /leaderships: transfer all leaderships, because the node stops. Each request is answered with a <see cref="TransferReport"/>.
/// </summary>
/// <param name="Progress">Called once a second on the actor's thread, with the number of leaderships left, and of all.</param>
internal sealed record TransferAll(Action<int, int> Progress);
