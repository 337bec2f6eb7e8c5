namespace Chronik.Model.Tests;

/// <summary>Buffers are lent and released once, and never to two borrowers at a time.</summary>
public sealed class BufferPoolTests
{
    [Theory]
    [InlineData(0, 4 << 10)]
    [InlineData(1, 4 << 10)]
    [InlineData(4 << 10, 4 << 10)]
    [InlineData((4 << 10) + 1, 8 << 10)]
    [InlineData(1 << 20, 1 << 20)]
    [InlineData((1 << 20) + 1, 2 << 20)]
    [InlineData(8 << 20, 8 << 20)]
    [InlineData((8 << 20) + 1, (8 << 20) + 1)]
    public void A_block_is_a_power_of_two_unless_it_is_larger_than_any_that_is_kept(int length, int block)
    {
        PooledBuffer buffer = new BufferPool().Rent(length);
        Assert.Equal(length, buffer.Length);
        Assert.Equal(block, buffer.Array.Length);
    }

    [Fact]
    public void Only_the_last_release_returns_the_block()
    {
        BufferPool pool = new();
        PooledBuffer buffer = pool.Rent(10_000);
        buffer.Retain();
        buffer.Release();
        Assert.Equal(16 << 10, pool.LentBytes);
        buffer.Release();
        Assert.Equal(0, pool.LentBytes);
        Assert.Equal(16 << 10, pool.KeptBytes);
        Assert.Same(buffer, pool.Rent(9_000));
    }

    [Fact]
    public void One_release_too_many_is_a_violation() => Assert.Throws<InvariantViolationException>(() =>
    {
        PooledBuffer buffer = new BufferPool().Rent(1);
        buffer.Release();
        buffer.Release();
    });

    [Fact]
    public void A_returned_buffer_cannot_be_retained() => Assert.Throws<InvariantViolationException>(() =>
    {
        PooledBuffer buffer = new BufferPool().Rent(1);
        buffer.Release();
        buffer.Retain();
    });

    [Fact]
    public void The_pool_keeps_a_limited_number_of_blocks()
    {
        BufferPool pool = new(keepBytes: 8 << 10);
        PooledBuffer[] buffers = [.. Enumerable.Range(0, 4).Select(_ => pool.Rent(4 << 10))];
        foreach (PooledBuffer buffer in buffers) buffer.Release();
        Assert.Equal(8 << 10, pool.KeptBytes);
        Assert.Equal(0, pool.LentBytes);
    }

    [Theory]
    [InlineData(2 << 20, 4 << 10)]
    [InlineData(4 << 10, 2 << 20)]
    public void The_blocks_of_a_past_load_make_room_for_another_size(int past, int present)
    {
        const int KeepBytes = 8 << 20;
        BufferPool pool = new(KeepBytes);
        PooledBuffer[] buffers = [.. Enumerable.Range(0, KeepBytes / past).Select(_ => pool.Rent(past))];
        foreach (PooledBuffer buffer in buffers) buffer.Release();
        PooledBuffer returned = pool.Rent(present);
        returned.Release();
        Assert.InRange(pool.KeptBytes, KeepBytes / 2, KeepBytes);
        Assert.Same(returned, pool.Rent(present));
    }

    [Fact]
    public void Many_threads_never_share_a_block()
    {
        BufferPool pool = new();
        Parallel.For(0, 8, thread =>
        {
            for (int i = 0; i < 2_000; i++)
            {
                PooledBuffer buffer = pool.Rent(64);
                buffer.Span.Fill((byte)thread);
                Assert.Equal(-1, buffer.Span.IndexOfAnyExcept((byte)thread));
                buffer.Release();
            }
        });
        Assert.Equal(0, pool.LentBytes);
    }

    [Fact]
    public void A_copy_contains_exactly_the_copied_bytes()
    {
        BufferPool pool = new();
        byte[] bytes = [1, 2, 3];
        BufferSlice copy = pool.Copy(bytes);
        bytes[0] = 9;
        Assert.Equal([1, 2, 3], copy.Span.ToArray());
        copy.Release();
        Assert.Equal(0, pool.LentBytes);
    }

    [Fact]
    public void A_slice_shows_its_part_and_an_empty_one_needs_no_buffer()
    {
        PooledBuffer buffer = new BufferPool().Rent(10);
        for (int i = 0; i < 10; i++) buffer.Span[i] = (byte)i;
        Assert.Equal([3, 4], buffer.Slice(3, 2).Span.ToArray());
        Assert.True(BufferSlice.Empty.Span.IsEmpty);
        BufferSlice.Empty.Retain();
        BufferSlice.Empty.Release();
    }
}
