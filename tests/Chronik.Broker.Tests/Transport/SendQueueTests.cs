using Chronik.Broker.Transport;
using Chronik.Model;
using Google.Protobuf;
using Xunit;

namespace Chronik.Broker.Tests.Transport;

/// <summary>The order of messages on a connection, and the limits of its queue.</summary>
public sealed class SendQueueTests
{
    private const int Limit = 4 << 20;

    private readonly BufferPool _buffers = new();
    private readonly SendQueue _queue = new(Limit);
    private readonly List<ArraySegment<byte>> _write = [];
    private readonly List<byte[]> _envelopes = []; // The envelopes that have arrived.
    private readonly List<byte[]> _frames = [];
    private readonly ArrivedFrames _arrived = SideFrames.Open();
    private readonly PieceReader _reader;
    private int _tooLarge;

    public SendQueueTests() =>
        _reader = new PieceReader(Limit, _buffers.Rent, _arrived, Received, _ => Assert.Fail("a bare frame"), () => _tooLarge++);

    [Theory]
    [InlineData(1)]
    [InlineData(100)]
    [InlineData(20_000)]
    [InlineData(int.MaxValue)]
    public void Envelopes_and_frames_arrive_whole_and_each_kind_in_order(int received)
    {
        Random random = new(7);
        List<byte[]> envelopes = [], frames = [];
        for (int i = 0; i < 200; i++)
        {
            byte[] bytes = new byte[random.Next(1, i % 10 == 0 ? 600_000 / Math.Max(1, 100 / received) : 300)];
            random.NextBytes(bytes);
            if (i % 2 == 0)
            {
                envelopes.Add(bytes);
                _queue.Add(ByteString.CopyFrom(bytes), null, 0);
            }
            else
            {
                frames.Add(bytes);
                AddFrame(bytes);
            }

            if (i % 20 == 0) Deliver(received);
        }

        while (Deliver(received)) { }

        // As text: xunit compares arrays in a list byte by byte, which takes a minute.
        Assert.Equal(envelopes.Select(Convert.ToBase64String), _envelopes.Select(Convert.ToBase64String));
        Assert.Equal(frames.Select(Convert.ToBase64String), _frames.Select(Convert.ToBase64String));
        Assert.Equal(0, _buffers.LentBytes);
    }

    [Fact]
    public void Envelopes_go_before_frames_and_between_the_pieces_of_a_large_one()
    {
        AddFrame(new byte[3 << 20]);
        Assert.True(Deliver());
        Assert.Empty(_frames);
        _queue.Add(ByteString.CopyFrom(1), null, 0);
        Assert.True(Deliver());
        Assert.Single(_envelopes);
        Assert.Empty(_frames);
        while (Deliver()) { }

        Assert.Single(_frames);
    }

    [Fact]
    public void A_full_queue_drops_messages_but_an_empty_one_accepts_any_size()
    {
        Assert.Equal(SendResult.WaitsForSender, AddFrame(new byte[Limit + 1]));
        Assert.Equal(SendResult.Dropped, AddFrame(new byte[1]));
        Assert.Equal(SendResult.Waits, _queue.Add(ByteString.CopyFrom(new byte[Limit]), null, 0));
        Assert.Equal(SendResult.Dropped, _queue.Add(ByteString.CopyFrom(1), null, 0));
        while (_queue.TryTakeNextWrite(_write)) { }

        Assert.Equal(SendResult.WaitsForSender, AddFrame(new byte[1]));
    }

    [Theory]
    [InlineData(100)]
    [InlineData(int.MaxValue)]
    public void Too_large_messages_are_skipped_and_others_arrive(int received)
    {
        AddFrame(new byte[Limit + 1]);
        Assert.True(Deliver(received));
        _queue.Add(ByteString.CopyFrom(1), null, 0);
        while (Deliver(received)) { }

        _queue.Add(ByteString.CopyFrom(new byte[Limit + 1]), null, 0);
        _queue.Add(ByteString.CopyFrom(2), null, 0);
        AddFrame([3]);
        while (Deliver(received)) { }

        Assert.Equal([[1]], _envelopes);
        Assert.Equal([[3]], _frames);
        Assert.Equal(2, _tooLarge);
    }

    [Fact]
    public void A_closed_queue_sends_its_rest_and_accepts_nothing()
    {
        _queue.Add(ByteString.CopyFrom(1), null, 0);
        Assert.True(_queue.Close());
        Assert.Equal(SendResult.Closed, _queue.Add(ByteString.CopyFrom(2), null, 0));
        Assert.True(_queue.TryTakeNextWrite(_write));
        Assert.False(_queue.TryTakeNextWrite(_write));
        Assert.False(_queue.Close());
    }

    [Theory]
    [InlineData(-1, 0, 0, 0)]
    [InlineData(0, 0, 0, 0)] // Empty.
    [InlineData(0, 0, 0, 5)] // A later part of a frame that has not started.
    [InlineData(5, 0, 0, 5)]
    [InlineData(20, 10, 0, 11)] // Longer than the frame.
    [InlineData(20, 10, 5, 10)] // The ticket extends beyond the envelope.
    [InlineData(20, 10, int.MaxValue, 10)]
    public void An_impossible_piece_is_refused(int envelope, int frame, int ticketAt, int piece)
    {
        PieceHeader head = new() { Envelope = envelope, Frame = frame, TicketAt = ticketAt, Piece = piece };
        head.Write(_reader.Free.Span);
        Assert.Throws<InvalidDataException>(() => _reader.Received(PieceHeader.Bytes));
    }

    [Fact]
    public void Uncollected_frames_are_released()
    {
        byte[] skipped = new byte[FrameTicket.Bytes], collected = [.. skipped], late = [.. skipped];
        _arrived.Add(_buffers.Copy([1]).Buffer!, skipped);
        _arrived.Add(_buffers.Copy([2]).Buffer!, collected);
        _arrived.Add(_buffers.Copy([3]).Buffer!, late);
        Assert.Equal([2], Frames.Collect(FrameTicket.Read(collected)));
        Assert.Null(Frames.Collect(FrameTicket.Read(skipped)));
        SideFrames.Close(_arrived);
        Assert.Null(Frames.Collect(FrameTicket.Read(late)));
        Assert.Equal(0, _buffers.LentBytes);
    }

    [Fact]
    public void A_connection_that_breaks_inside_a_frame_releases_all_frames_on_both_sides()
    {
        AddFrame(new byte[100]);
        AddFrame(new byte[1 << 20]);
        AddFrame(new byte[100]);
        Assert.Equal(SendResult.Dropped, AddFrame(new byte[Limit]));
        Assert.True(Deliver());
        _queue.Abort();
        _reader.Dispose();
        Assert.Equal(SendResult.Closed, AddFrame(new byte[100]));
        Assert.Equal(0, _buffers.LentBytes);
    }

    [Fact]
    public void A_frame_keeps_its_buffers_until_its_write_is_complete()
    {
        AddFrame(new byte[100]);
        Assert.True(_queue.TryTakeNextWrite(_write));
        Assert.NotEqual(0, _buffers.LentBytes);
        Assert.False(_queue.TryTakeNextWrite(_write));
        Assert.Equal(0, _buffers.LentBytes);
    }

    private SendResult AddFrame(byte[] frame)
    {
        byte[] envelope = new byte[100];
        return _queue.Add(ByteString.CopyFrom(envelope), Frames.Lend(frame, _buffers), ticketAt: 40);
    }

    /// <summary>Writes once, and lets the other end receive this many bytes at a time.</summary>
    private bool Deliver(int received = int.MaxValue)
    {
        if (!_queue.TryTakeNextWrite(_write)) return false;
        foreach (ArraySegment<byte> part in _write)
        {
            for (ReadOnlyMemory<byte> left = part; !left.IsEmpty;)
            {
                Memory<byte> free = _reader.Free;
                int length = Math.Min(received, Math.Min(free.Length, left.Length));
                left[..length].CopyTo(free);
                left = left[length..];
                _reader.Received(length);
            }
        }

        return true;
    }

    private void Received(ByteString envelope)
    {
        if (envelope.Length == 100 && Frames.Collect(FrameTicket.Read(envelope.Span[40..])) is { } frame)
            _frames.Add(frame);
        else _envelopes.Add(envelope.ToByteArray());
    }
}
