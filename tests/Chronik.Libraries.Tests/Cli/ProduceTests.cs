using System.Globalization;
using System.IO.Pipelines;
using System.Text;

namespace Chronik.Cli.Tests;

/// <summary>How `chronik produce` reads text files of people and programs.</summary>
public sealed class ProduceTests(BrokerFixture chronik) : IClassFixture<BrokerFixture>
{
    private const string Cities = "{\"city\":\"Zürich\"}\r\n{\"city\":\"Łódź\"}\r\n";

    private static int _topics;

    [Theory]
    [InlineData("utf-8")]
    [InlineData("utf-16")]
    [InlineData("utf-16BE")]
    [InlineData("utf-32")]
    [InlineData("utf-32BE")]
    public async Task Text_with_a_mark_may_be_in_any_encoding_of_Unicode(string name)
    {
        // Longer than the buffers, so that they end within lines and within characters.
        string text = string.Concat(Enumerable.Repeat($"{Cities}{string.Concat(Enumerable.Repeat("🙂", 500))}\uFFFD\r\n", 300));
        Assert.Equal(text.Replace("\r", ""), await ProduceAsync("", Encoding.GetEncoding(name).GetBytes($"\uFEFF{text}")));
    }

    [Theory]
    [InlineData("fffe61000a0000d862000a00", 0)] // Half of a surrogate pair.
    [InlineData("fffe61000a00620063", 1)] // Ends within a character.
    public async Task Text_that_breaks_its_mark_is_refused(string hex, int written)
    {
        string topic = await CreateAsync();
        Answer answer = await chronik.RunAsync($"produce {topic}", new MemoryStream(Convert.FromHexString(hex)));
        Assert.Contains($"line {written + 1} or one soon after it is damaged", answer.Errors, StringComparison.Ordinal);
        Assert.Equal(written == 0 ? "" : "a\n", (await chronik.RunAsync($"consume {topic}")).Output);
    }

    [Theory]
    [InlineData("ff fe 61 00 0a00", "610a")]
    [InlineData("efbb bf61", "61")]
    [InlineData("fffe 0000 61000000", "61")]
    [InlineData("610a fffe6100", "610afffe6100")]
    [InlineData("ef", "ef")]
    public async Task Only_the_first_bytes_can_be_a_mark_however_they_arrive(string parts, string expected)
    {
        Pipe pipe = new(new PipeOptions(pauseWriterThreshold: 1, resumeWriterThreshold: 1));
        MemoryStream read = new();
        Task reading = ReadAsync();
        foreach (string part in parts.Split(' ')) await pipe.Writer.WriteAsync(Convert.FromHexString(part));
        await pipe.Writer.CompleteAsync();
        await reading;
        Assert.Equal(expected, Convert.ToHexStringLower(read.ToArray()));

        async Task ReadAsync() => await (await RecordInput.OpenAsync(pipe.Reader.AsStream())).CopyToAsync(read);
    }

    [Theory]
    [InlineData("00000000070206746561")] // Avro.
    [InlineData("610062006300")] // Could be UTF-16.
    [InlineData("5afc72696368ff80")] // Could be Latin-1.
    public async Task Bytes_without_a_mark_stay_as_they_are(string hex)
    {
        string topic = await CreateAsync();
        byte[] bytes = Convert.FromHexString(hex);
        await chronik.RunAsync($"produce {topic}", new MemoryStream(bytes));
        MemoryStream output = new();
        await chronik.RunToAsync($"consume {topic}", output);
        Assert.Equal([.. bytes, (byte)'\n'], output.ToArray());
    }

    [Theory]
    [InlineData("-K :", "anna:tea\n\nbert:milk\n \t\n\n", "anna=tea\nbert=milk\n")]
    [InlineData(@"-K \t", "anna\ttea\tmilk\nbert\t\n", "anna=tea\tmilk\nbert=\n")]
    [InlineData(@"-K \x7C", "anna|tea", "anna=tea\n")]
    [InlineData("-K ::", "anna::tea\r\n", "anna=tea\n")]
    [InlineData("-K :", "anna:tea\rbert:milk\r", "anna=tea\nbert=milk\n")]
    [InlineData("", "MSH|tea\rPID|anna\r", "=MSH|tea\rPID|anna\r\n")]
    [InlineData("", "tea\n\nmilk\n", "=tea\n=\n=milk\n")] // Where lines are values, an empty line is an empty value.
    [InlineData("--json", "{\"key\":\"a\",\"value\":1}\r\n\r\n  \t\r\n{\"key\":\"b\",\"value\":null}\n\n", "a=1\nb=\n")]
    [InlineData("--json", "[{\"key\":\"a\",\"value\":\"1\"},\n {\"key\":\"b\",\"value\":\"2\"},\n]\n", "a=1\nb=2\n")]
    [InlineData("--json", "{\"key\":\"a\",\"value\":\"1\"},\n{\"key\":\"b\",\"value\":\"2\"},\n", "a=1\nb=2\n")]
    [InlineData("--json", "[{\"value\": {\n  \"n\": 1.0,\n  \"city\": \"Köln\"\n}}]", "={\"n\":1.0,\"city\":\"Köln\"}\n")]
    [InlineData("--json", "{\n  \"key\": \"a\", // who\n  \"value\": \"1\",\n}{\"key\":\"b\",\"value\":\"2\"}", "a=1\nb=2\n")]
    [InlineData("--json", "{\"key\":\"a\",\"value\":\"1\"}\r{\"key\":\"b\",\"value\":\"2\"}\r", "a=1\nb=2\n")]
    public async Task Records_are_found(string options, string text, string expected) =>
        Assert.Equal(expected, await ProduceAsync(options, Encoding.UTF8.GetBytes(text), "-K ="));

    [Theory]
    [InlineData("{\"value\":1,\"headers\":{\"shop\":\"Köln\",\"n\":2}}", "shop=Köln,n=2\t1\n")]
    [InlineData("{\"value\":1,\"headers\":[{\"key\":\"shop\",\"value\":\"Köln\"},{\"key\":\"shop\"}]}", "shop=Köln,shop=\t1\n")]
    [InlineData("{\"value\":1,\"headers\":null}", "\t1\n")]
    public async Task Headers_are_an_object_or_a_list(string text, string expected) =>
        Assert.Equal(expected, await ProduceAsync("--json", Encoding.UTF8.GetBytes(text), "--headers"));

    [Fact]
    public async Task A_timestamp_is_a_number_or_a_time()
    {
        string now = DateTimeOffset.UtcNow.ToString("yyyy-MM-ddTHH:mm:ssZ", CultureInfo.InvariantCulture);
        string read = await ProduceAsync("--json", Encoding.UTF8.GetBytes($"{{\"value\":1,\"timestamp\":\"{now}\"}}"), "--timestamps");
        Assert.Equal($"{now[..^1]}.000Z\t1\n", read);
    }

    [Theory]
    [InlineData("", false)]
    [InlineData("-c cleanup.policy=compact,delete", false)]
    [InlineData("-c retention.ms=31d", true)]
    [InlineData("-c retention.ms=-1", true)]
    [InlineData("-c cleanup.policy=compact", true)]
    [InlineData("-c message.timestamp.type=LogAppendTime", true)]
    public async Task A_record_is_refused_if_retention_would_delete_it_at_once(string settings, bool isKept)
    {
        string topic = await CreateAsync(settings);
        long old = DateTimeOffset.UtcNow.AddDays(-30).ToUnixTimeMilliseconds();
        Answer answer = await chronik.RunAsync(
            $"produce {topic} --json", $$"""{"key":"a","value":1}{"key":"b","value":2,"timestamp":{{old}}}""");
        Assert.Equal(isKept ? 0 : 1, answer.Code);
        Assert.Equal(isKept ? "1\n2\n" : "1\n", await chronik.OutputAsync($"consume {topic}"));
        if (!isKept) Assert.Matches($"record 2: .*retention.*`chronik topic config {topic} retention.ms=-1`.*written: 1", answer.Errors);
    }

    [Theory]
    [InlineData("{\"value\":1}\n# tea\n", "line 2 is not a record: a record is an object such as {\"key\":", "# tea", 1)]
    [InlineData("\n{\"value\":tea}\n", "line 2 is not a record: 't", "Near: {\"value\":tea}", 0)]
    [InlineData("{\n\"value\":1,\n\"key\":tea}\n", "line 3 is not a record: 't", "Near: \"key\":tea}", 0)]
    [InlineData("{\"value\":1,\n\"headers\":\"x\"}", "headers are written as {\"NAME\":\"VALUE\"}", "", 0)]
    [InlineData("{\"value\":1,\"timestamp\":\"soon\"}", "a timestamp is written in milliseconds since 1970", "", 0)]
    [InlineData("{\"valueBase64\":\"?\"}", "valueBase64 is not in Base64", "", 0)]
    [InlineData("{\"key\":1}", "\"value\" is missing", "", 0)]
    [InlineData("{\"value\":\"\\ud800\"}", "half of a character", "", 0)]
    [InlineData("[{\"value\":1}", "the array in line 1 is not closed", "", 1)]
    [InlineData("{\"value\":1}{\"value\":", "line 1 is not a record", "", 1)]
    public async Task Invalid_records_are_shown(string text, string reason, string place, int written)
    {
        Answer answer = await chronik.RunAsync($"produce {await CreateAsync()} --json", text);
        Assert.Equal(1, answer.Code);
        Assert.Contains(reason, answer.Errors, StringComparison.Ordinal);
        Assert.Contains(place, answer.Errors, StringComparison.Ordinal);
        Assert.EndsWith($" Records written: {written}.\n", answer.Errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Text_in_another_encoding_than_Unicode_is_refused_as_json()
    {
        Answer answer = await chronik.RunAsync(
            $"produce {await CreateAsync()} --json", new MemoryStream(Encoding.Latin1.GetBytes("{\"value\":\"Zürich\"}")));
        Assert.Contains("it is not in UTF-8", answer.Errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_record_that_is_too_large_is_refused_with_the_limit_and_what_raises_it()
    {
        string topic = await CreateAsync("-c max.message.bytes=2000");
        foreach (int size in (int[])[1990, 3000]) // One that only the broker refuses, and one that is too long to read.
        {
            Answer answer = await chronik.RunAsync($"produce {topic}", $"one\ntwo\n{new string('x', size)}\nfour\n");
            Assert.Equal(1, answer.Code);
            Assert.EndsWith(
                $" is not written: it is larger than max.message.bytes of {topic}, 2000. `chronik topic config {topic} "
                + "max.message.bytes=BYTES` allows more. Records written: 2.\n", answer.Errors, StringComparison.Ordinal);
        }

        Assert.Equal("one\ntwo\none\ntwo\n", await chronik.OutputAsync($"consume {topic}"));
        await chronik.OutputAsync($"produce {topic} -z gzip", new string('x', 3000)); // The limit is for the compressed record.
    }

    [Fact]
    public async Task A_line_without_an_end_is_refused_as_soon_as_it_is_too_long()
    {
        EndlessLine line = new();
        Answer answer = await chronik.RunAsync($"produce {await CreateAsync()}", line);
        Assert.Contains("line 1 is not written", answer.Errors, StringComparison.Ordinal);
        Assert.InRange(line.BytesRead, 1_000_000, 4_000_000);
    }

    [Theory]
    [InlineData("utf-8")]
    [InlineData("utf-16")]
    public async Task A_line_is_written_when_the_input_pauses(string encoding)
    {
        string topic = await CreateAsync();
        Pipe input = new();
        using CancellationTokenSource limit = new(TimeSpan.FromMinutes(1));
        Task<Answer> producing = chronik.RunAsync($"produce {topic}", input.Reader.AsStream());
        await input.Writer.WriteAsync(Encoding.GetEncoding(encoding).GetBytes("\uFEFFtea\n"));
        while (await chronik.OutputAsync($"consume {topic}") != "tea\n") await Task.Delay(20, limit.Token);
        await input.Writer.CompleteAsync();
        Assert.Equal(new Answer(0, "", ""), await producing);
    }

    [Fact]
    public async Task A_person_who_types_records_is_told_how_to_end()
    {
        Answer answer = await chronik.RunAsync($"produce {await CreateAsync()}", "tea\n", isPerson: true);
        Assert.Contains("ends", answer.Errors, StringComparison.Ordinal);
    }

    private async Task<string> CreateAsync(string options = "")
    {
        string topic = $"text{Interlocked.Increment(ref _topics)}";
        await chronik.OutputAsync($"topic create {topic} -p 1 {options}".TrimEnd());
        return topic;
    }

    // Writes a text to a new topic, and reads it back.
    private async Task<string> ProduceAsync(string options, byte[] text, string show = "")
    {
        string topic = await CreateAsync();
        Answer answer = await chronik.RunAsync($"produce {topic} {options}".TrimEnd(), new MemoryStream(text));
        Assert.Equal(new Answer(0, "", ""), answer);
        return await chronik.OutputAsync($"consume {topic} {show}".TrimEnd());
    }

    private sealed class EndlessLine : MemoryStream
    {
        public long BytesRead { get; private set; }

        public override int Read(byte[] buffer, int offset, int count)
        {
            buffer.AsSpan(offset, count).Fill((byte)'x');
            BytesRead += count;
            return count;
        }
    }
}
