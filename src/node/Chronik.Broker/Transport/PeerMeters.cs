using System.Diagnostics.Metrics;
using Chronik.Model;

namespace Chronik.Broker.Transport;

/// <summary>The metrics of the links to other nodes, under the meter "Chronik.Peers".</summary>
internal sealed class PeerMeters : IDisposable
{
    private readonly Meter _meter;
    private readonly (CounterSeries Frames, CounterSeries Bytes) _control;
    private readonly (CounterSeries Frames, CounterSeries Bytes) _bulk;
    private readonly CounterSeries _dropped;
    private readonly CounterSeries _refused;
    private readonly CounterSeries _lost;

    public PeerMeters(NodeMeters node, Func<int> alive)
    {
        _meter = node.Create("Chronik.Peers");
        CounterFamily frames = new(_meter, "chronik.peer.sent.frames", "{frame}", "Frames sent to other nodes, by lane.", "lane");
        CounterFamily bytes = new(_meter, "chronik.peer.sent.bytes", "By", "Bytes of frames sent to other nodes, by lane.", "lane");
        _control = (frames.Of("control"), bytes.Of("control"));
        _bulk = (frames.Of("bulk"), bytes.Of("bulk"));
        _dropped = CounterFamily.Single(
            _meter, "chronik.peer.dropped.messages", "{message}",
            "Messages to other nodes that were not sent: the node did not answer, or its send window was full.");
        _refused = CounterFamily.Single(
            _meter, "chronik.peer.refused.frames", "{frame}",
            "Received frames that were refused: damaged, or from another cluster or an earlier run of the node.");
        _lost = CounterFamily.Single(_meter, "chronik.peer.losses", "{loss}", "Times that another node stopped answering this one.");
        _meter.CreateObservableGauge("chronik.peer.alive", alive, "{node}", "Other nodes that answer this one.");
    }

    public long RefusedFrames => _refused.Value;

    public long DroppedMessages => _dropped.Value;

    public void Dispose() => _meter.Dispose();

    public void Sent(PeerLane lane, int bytes)
    {
        (CounterSeries? frameCount, CounterSeries? byteCount) = lane == PeerLane.Bulk ? _bulk : _control;
        frameCount.Add();
        byteCount.Add(bytes);
    }

    public void Dropped() => _dropped.Add();

    public void Refused() => _refused.Add();

    public void Lost() => _lost.Add();
}
