namespace Chronik.Model.Tests;

/// <summary>These tests switch nothing on, so they fail if test projects run without <see cref="BufferPoison"/>.</summary>
public sealed class BufferPoisonTests
{
    [Theory]
    [InlineData(100)]
    [InlineData(2 << 20)]
    public void The_last_release_overwrites_a_buffer(int length)
    {
        BufferSlice slice = new BufferPool().Copy(new byte[length]);
        Span<byte> kept = slice.Span;
        slice.Retain();
        slice.Release();
        Assert.Equal(length, kept.Count((byte)0));
        slice.Release();
        Assert.Equal(length, kept.Count(BufferPoison.Filler));
    }

    [Fact]
    public void A_wrapped_array_keeps_its_bytes()
    {
        byte[] array = [1, 2, 3];
        new BufferPool().Wrap(array).Release();
        Assert.Equal([1, 2, 3], array);
    }

    [Fact]
    public void Each_way_to_the_bytes_of_a_returned_buffer_fails()
    {
        int failures = 0;
        PooledBuffer buffer = new BufferPool { Fail = _ => failures++ }.Rent(10);
        BufferSlice slice = buffer.Slice(1, 2);
        Action[] uses =
            [() => _ = buffer.Array, () => _ = buffer.Span, () => _ = buffer.Memory, () => _ = slice.Span, () => _ = slice.Memory];
        foreach (Action use in uses) use();
        buffer.Release();
        Assert.Equal(0, failures);
        foreach (Action use in uses) use();
        Assert.Equal(uses.Length, failures);
    }
}
