using System.Text.Json;
using Chronik.Broker;
using Chronik.Broker.Backup;
using Chronik.Model;

namespace Chronik.Simulation.Store;

/// <summary>Carries a controller's requests for restore points. Each node gets them at another moment, and some late or never.</summary>
internal sealed class PointCalls(Simulation sim, Node controller, SimRandom random)
{
    private const long TimeoutMicros = 1_500_000;
    private const long SlowMicros = 300_000;

    private readonly Dictionary<PointStep, List<PointAnswer>> _lastAnswers = [];

    /// <summary>Blocks a thread of the controller.</summary>
    public List<PointAnswer> Ask(PointRequest request, IReadOnlyCollection<NodeId>? nodes) => (sim.Plant.Shell, request.Step) switch
    {
        (ShellFault.NotePositionsLast, PointStep.NotePositions) => WithLaterPositions(request),
        (ShellFault.NotePositionsLast, not PointStep.Poll) => _lastAnswers[request.Step],
        (ShellFault.NoteOffsetsLast, PointStep.NoteOffsets) => AfterEnds(request),
        (ShellFault.NoteOffsetsLast, PointStep.NoteEnds) => _lastAnswers[PointStep.NoteEnds],
        (ShellFault.SkipHold, PointStep.NoteEnds) => AfterPause(request),
        (ShellFault.IgnoreEndedHold, PointStep.Release) => _lastAnswers[PointStep.Hold],
        (ShellFault.AnnounceEarly, PointStep.Release) => WithAnnouncement(request),
        _ => Send(request, nodes),
    };

    private static T OverWire<T>(T message) =>
        JsonSerializer.Deserialize<T>(JsonSerializer.SerializeToUtf8Bytes(message, RpcJson.Wire), RpcJson.Wire)!;

    /// <summary>Takes all steps, and then looks at the positions again.</summary>
    private List<PointAnswer> WithLaterPositions(PointRequest request)
    {
        List<PointAnswer> first = Send(request, nodes: null);
        PointStep[] steps = [PointStep.Hold, PointStep.Hold, PointStep.NoteOffsets, PointStep.NoteEnds, PointStep.Release];
        foreach (PointStep step in steps) Send(request with { Step = step, HoldMs = 500 }, nodes: null);
        NodeThread.Current.Pause(TimeoutMicros);
        return first.ConvertAll(answer => answer with { Partitions = [.. answer.Partitions.Select(WithPresentPositions)] });
    }

    private NotedPartition WithPresentPositions(NotedPartition noted)
    {
        PartitionId id = new(new TopicId(noted.Topic), noted.Partition);
        if (noted.Point is null || sim.Leader(sim.IndexOf(id)) is not { } leader) return noted;
        PartitionPositions present = PartitionPositions.Of(leader.Node.Services!.Context, id, leader.View);
        return noted with { Point = noted.Point with { Positions = present.ToStored() } };
    }

    private List<PointAnswer> AfterEnds(PointRequest request)
    {
        Send(request with { Step = PointStep.NoteEnds }, nodes: null);
        return AfterPause(request);
    }

    private List<PointAnswer> AfterPause(PointRequest request)
    {
        NodeThread.Current.Pause(SlowMicros);
        return Send(request, nodes: null);
    }

    private List<PointAnswer> WithAnnouncement(PointRequest request)
    {
        List<PointAnswer> answers = Send(request, nodes: null);
        Send(request with { Step = PointStep.Poll, News = new(request.Id, Time: null) }, nodes: null);
        return answers;
    }

    private List<PointAnswer> Send(PointRequest request, IReadOnlyCollection<NodeId>? nodes)
    {
        List<Node> asked = [.. sim.Nodes.Where(node => node == controller || (node.IsUp && nodes?.Contains(node.Self) != false))];
        List<PointAnswer> answers = [];
        bool isOver = false;
        NodeThread.Current.Await(goOn =>
        {
            controller.Plan(TimeoutMicros, End);
            foreach (Node node in asked) node.Plan(Delay(request.Step), () => Answer(node));

            void Answer(Node node)
            {
                NodePoints points = node.Services!.Backups.Points;
                PointAnswer answer = request.Step == PointStep.Poll ? points.Answer(request) : OverWire(points.Answer(OverWire(request)));
                if (isOver) return;
                answers.Add(answer);
                if (answers.Count == asked.Count && controller.IsUp) controller.Plan(0, End);
            }

            void End()
            {
                if (isOver) return;
                isOver = true;
                goOn();
            }
        });
        _lastAnswers[request.Step] = answers;
        return answers;
    }

    /// <summary>Late notes test whether the hold lasts.</summary>
    private long Delay(PointStep step)
    {
        bool isLate = !sim.Store!.IsCalm && random.Chance(step == PointStep.NoteEnds ? 0.15 : 0.01);
        return isLate ? random.Between(0, TimeoutMicros + SlowMicros) : random.Logarithmic(100, 50_000);
    }
}
