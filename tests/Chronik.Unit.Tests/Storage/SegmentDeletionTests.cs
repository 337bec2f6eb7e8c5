namespace Chronik.Storage.Tests;

public sealed class SegmentDeletionTests : IDisposable
{
    private static readonly long Step = SegmentDeletion.StepBytes;

    private readonly string _directory = Directory.CreateTempSubdirectory("chronik-test-").FullName;
    private readonly FileDisk _disk = new();
    private readonly Segment _segment;

    public SegmentDeletionTests()
    {
        _segment = Segment.Create(_disk, _directory, baseOffset: 0, nowMs: 0);
        _segment.Log.Write([7], 3 * Step);
        _segment.Publish((3 * Step) + 1);
    }

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [LinuxFact]
    public void A_deleted_segment_shrinks_in_whole_steps()
    {
        List<long> lengths = [];
        SegmentDeletion.Delete([_segment], new HookedDisk(_disk) { Truncating = lengths.Add });
        Assert.Equal([3 * Step, 2 * Step, Step], lengths);
        Assert.Empty(Directory.GetFiles(_directory));
        Assert.False(_segment.TryAcquire());
    }

    [LinuxFact]
    public void A_reader_keeps_all_bytes()
    {
        Assert.True(_segment.TryAcquire());
        SegmentDeletion.Delete([_segment], _disk);
        Assert.Empty(Directory.GetFiles(_directory));
        byte[] last = new byte[2];
        Assert.Equal(1, _segment.Log.Read(last, 3 * Step));
        Assert.Equal(7, last[0]);
        _segment.Release();
    }

    [LinuxFact]
    public void A_hard_link_keeps_all_bytes()
    {
        string backup = Path.Combine(_directory, "backup");
        Assert.True(Posix.TryLink(_segment.LogPath, backup));
        SegmentDeletion.Delete([_segment], _disk);
        Assert.Equal([backup], Directory.GetFiles(_directory));
        Assert.Equal(_segment.Bytes, new FileInfo(backup).Length);
    }
}
