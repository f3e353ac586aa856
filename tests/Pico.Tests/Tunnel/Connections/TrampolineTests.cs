using Pico.Tunnel.Connections;

namespace Pico.Tests.Tunnel.Connections;

/// <summary>Where and in which order queued continuations run.</summary>
public sealed class TrampolineTests
{
    [Fact]
    public void Work_InAScope_RunsWhenTheOutermostOneEnds_AndAWriterComesLast()
    {
        List<string> steps = [];
        Trampoline.Begin();
        Trampoline.Begin();
        Trampoline.YieldToEnd().OnCompleted(() => steps.Add("writer"));
        Queue(() =>
        {
            Queue(() => steps.Add("third"));
            steps.Add("first");
        });
        Trampoline.Yield().OnCompleted(() => steps.Add("second"));
        Trampoline.End();
        Assert.Empty(steps);

        Trampoline.End();

        Assert.Equal(["first", "second", "third", "writer"], steps);
        Assert.False(Trampoline.IsOn);
    }

    [Fact]
    public void Enter_RunsTheContinuation_AndThenWhatItHasQueued()
    {
        List<string> steps = [];

        Trampoline.Enter().OnCompleted(() =>
        {
            Queue(() => steps.Add("queued"));
            steps.Add("entered");
        });

        Assert.Equal(["entered", "queued"], steps);
    }

    [Fact(Timeout = 180_000)]
    public async Task Work_OutsideAScope_OrForThePool_RunsThereWithoutAScope()
    {
        var (outside, inside) = (new TaskCompletionSource<bool>(), new TaskCompletionSource<bool>());

        Queue(() => outside.SetResult(IsPlainPoolWork()));
        Trampoline.Enter().OnCompleted(() => Trampoline.YieldToPool().OnCompleted(() => inside.SetResult(IsPlainPoolWork())));

        Assert.True(await outside.Task.WaitAsync(TestContext.Current.CancellationToken));
        Assert.True(await inside.Task.WaitAsync(TestContext.Current.CancellationToken));
    }

    [Fact(Timeout = 180_000)]
    public async Task Work_ThatNeverEnds_MovesToThePool()
    {
        var moved = new TaskCompletionSource<int>();

        Trampoline.Enter().OnCompleted(() => Queue(() => Repeat(0)));

        Assert.Equal(Trampoline.MaxSteps, await moved.Task.WaitAsync(TestContext.Current.CancellationToken));

        void Repeat(int count)
        {
            if (IsPlainPoolWork())
                moved.SetResult(count);
            else
                Queue(() => Repeat(count + 1));
        }
    }

    private static bool IsPlainPoolWork() => Thread.CurrentThread.IsThreadPoolThread && !Trampoline.IsOn;

    private static void Queue(Action work) => Trampoline.Scheduler.Schedule(_ => work(), null);
}
