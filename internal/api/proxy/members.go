package proxy

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"go.uber.org/zap"

	"pando/internal/wait"
)

const (
	askTimeout = 10 * time.Second // for one member's list
	// others is how long the other members may take when one has answered.
	others = time.Second
	// pause is the shortest time between two looks at the member list.
	pause = time.Second
	// maxPeers bounds the URLs that are asked at once. No cluster has as many.
	maxPeers = 64
)

// keepInformed looks for the members until the proxy is closed: at the interval, each second while there is none to send
// to, and when one has failed or has no leader.
func (p *Proxy) keepInformed() {
	p.refresh()
	close(p.looked)
	for {
		interval := p.cfg.RefreshInterval
		if len(p.endpoints.available()) == 0 {
			interval = min(interval, pause)
		}
		if !wait.Sleep(p.life, min(interval, pause)) || !wait.SleepUnless(p.life, interval-pause, p.hurry) {
			return
		}
		p.refresh()
		p.seekLeader(&p.endpoints)
		p.seekLeader(&p.rpcEndpoints)
	}
}

// lookSoon has the members asked for their list.
func (p *Proxy) lookSoon() {
	wait.Signal(p.hurry)
}

// refresh takes over what most members say. Without an answer everything stays as it is.
func (p *Proxy) refresh() {
	select { // whatever was wished for before
	case <-p.hurry:
	default:
	}
	replies := p.askAll()
	own := slices.DeleteFunc(slices.Clone(replies), func(r reply) bool {
		return r.err == nil && !p.known.continuesAs(r.Cluster, replies)
	})
	c, err := p.mostSay(own)
	if err != nil && len(own) < len(replies) {
		p.warnOfStranger(replies)
		return
	}
	if err != nil {
		if p.life.Err() == nil && !p.silent { // once, not each second
			p.silent = true
			p.log.Warn("proxy: cannot refresh the member list; keeping the known members", zap.Strings("peer urls", p.known.PeerURLs), zap.Error(err))
		}
		return
	}
	if p.silent {
		p.silent = false
		p.log.Info("proxy: the member list can be refreshed again", zap.Strings("peer urls", c.PeerURLs))
	}
	if before := p.cluster.Swap(c.ID); before != 0 && before != c.ID {
		p.log.Warn("proxy: another cluster answers at the peer urls, as after a restore; requests go there now",
			zap.String("from", fmt.Sprintf("%x", before)), zap.String("to", fmt.Sprintf("%x", c.ID)))
	}
	p.known, p.stranger = knownCluster{c.PeerURLs, c.ID, c.NamedURLs}, 0
	if len(c.ClientURLs) > 0 { // members that have just been started have none yet
		p.endpoints.replace(c.ClientURLs)
		p.rpcEndpoints.replace(c.ClientURLs)
	}
	p.save()
}

// warnOfStranger says once what to do if only another cluster has replied.
func (p *Proxy) warnOfStranger(replies []reply) {
	if slices.ContainsFunc(replies, func(r reply) bool { return r.err == nil && r.ID == p.stranger }) {
		return
	}
	p.stranger = replies[slices.IndexFunc(replies, func(r reply) bool { return r.err == nil })].ID
	p.log.Warn("proxy: only another cluster answers at the peer urls, and gets no requests. "+
		"If it was restored from this proxy's cluster, remove "+p.file.name+" and restart the proxy",
		zap.String("own", fmt.Sprintf("%x", p.known.ID)), zap.String("other", fmt.Sprintf("%x", p.stranger)))
}

// save writes the file when it does not say the same.
func (p *Proxy) save() {
	if p.known.equal(p.written) {
		return
	}
	if err := p.file.save(p.known); err != nil {
		p.log.Error("proxy: cannot save the member list", zap.String("file", p.file.name), zap.Error(err))
		return
	}
	p.log.Info("proxy: updated peer urls in cluster file", zap.Strings("from", p.written.PeerURLs), zap.Strings("to", p.known.PeerURLs))
	p.written = p.known
}

// reply is what one member said.
type reply struct {
	Cluster
	err error
}

// askAll asks all known peers at the same time. When one has answered, it does not wait long for the others.
func (p *Proxy) askAll() []reply {
	ctx, cancel := context.WithCancel(p.life)
	defer cancel()
	peers := p.known.PeerURLs[:min(len(p.known.PeerURLs), maxPeers)]
	replies := make(chan reply, len(peers))
	for _, url := range peers {
		go func() { // ends with ctx, and is waited for below
			c, err := p.askPeer(ctx, url)
			if err == nil && (len(c.PeerURLs) == 0 || len(c.PeerURLs) > maxPeers) {
				err = fmt.Errorf("%s lists %d peer URLs", url, len(c.PeerURLs))
			}
			slices.Sort(c.PeerURLs)
			slices.Sort(c.ClientURLs)
			slices.Sort(c.NamedURLs)
			replies <- reply{c, err}
		}()
	}
	late := time.AfterFunc(askTimeout, cancel)
	defer late.Stop()
	var all []reply
	answered := false
	for range peers {
		r := <-replies
		all = append(all, r)
		if r.err == nil && !answered {
			answered = true
			late.Reset(others)
		}
	}
	return all
}

// mostSay finds the list that most of the replies agree on; of several, one of the cluster that was known before.
func (p *Proxy) mostSay(replies []reply) (*Cluster, error) {
	votes := map[string]int{}
	var best *Cluster
	score := 0
	failed := errors.New("no member has sent its list")
	for i, r := range replies {
		if r.err != nil {
			failed = errors.Join(failed, r.err)
			continue
		}
		ballot := fmt.Sprint(r.ID, strings.Join(r.PeerURLs, ","), strings.Join(r.ClientURLs, ","))
		votes[ballot] += 2
		now := votes[ballot]
		if r.ID == p.cluster.Load() {
			now++
		}
		if now > score {
			best, score = &replies[i].Cluster, now
		}
	}
	if best == nil {
		return nil, failed
	}
	return best, nil
}
